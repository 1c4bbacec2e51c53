#!/usr/bin/env python3
"""Sends one command for each subject:  producer.py cleanup.request file-1 file-2   producer.py settlement.start run-1 --data '{"holder": "me"}'"""
import argparse
import json
import time

import leasehold


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("type", help="<kind>.<command>")
    parser.add_argument("subject", nargs="+")
    parser.add_argument("--data", type=json.loads, default={}, help="the command's fields, as a JSON object")
    parser.add_argument("--every", type=float, metavar="SECONDS", help="repeat at this interval, appending a new number to each subject")
    options = parser.parse_args()
    kind, command = options.type.split(".")
    with leasehold.Client() as client:
        while True:
            end = f"-{time.time_ns() // 1000000}" if options.every else ""
            for subject in options.subject:
                print(subject + end, client.send(kind, command, subject + end, options.data), flush=True)
            if not options.every:
                break
            time.sleep(options.every)


if __name__ == "__main__":
    main()
