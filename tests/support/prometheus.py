"""A throwaway Prometheus that scrapes coordinators and evaluates the rules of deploy/prometheus/; and promtool, its judge."""
import json
import os
import pathlib
import subprocess
import urllib.error
import urllib.parse
import urllib.request

from processes import Child, free_port
from waiting import eventually

ROOT = pathlib.Path(__file__).resolve().parents[2]
RULES = ROOT / "deploy" / "prometheus" / "rules.yml"
DASHBOARD = ROOT / "deploy" / "grafana" / "dashboards" / "leasehold.json"


def promtool(*words, text=None):
    """Its exit code and all that it said."""
    done = subprocess.run(["promtool", *map(str, words)], input=text, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=600)
    return done.returncode, done.stdout


class Prometheus:
    """Scrapes every few seconds, which is also how long a busy machine may take to answer. Its configuration is JSON, which is YAML too."""

    def __init__(self, folder, ports, rules=RULES, alertmanager=None):
        self.port = free_port()
        config = os.path.join(folder, "prometheus.json")
        with open(config, "w", encoding="utf-8") as file:
            json.dump({"global": {"scrape_interval": "5s", "scrape_timeout": "5s", "evaluation_interval": "5s"}, "rule_files": [str(rules)],
                       "alerting": {"alertmanagers": [{"static_configs": [{"targets": [alertmanager]}]}] if alertmanager else []},
                       "scrape_configs": [{"job_name": "leasehold", "static_configs": [{"targets": [f"127.0.0.1:{port}" for port in ports]}]}]}, file)
        self.child = Child("prometheus", ["prometheus", f"--config.file={config}", f"--storage.tsdb.path={folder}/prometheus", "--log.level=warn",
                                          f"--web.listen-address=127.0.0.1:{self.port}"], os.path.join(folder, "prometheus.log"))

    def start(self):
        self.child.start()
        eventually(self.is_ready, 120, "Prometheus is ready", every=0.2)
        return self

    def is_ready(self):
        self.child.must_run()
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.port}/-/ready", timeout=10) as answer:
                return answer.status == 200
        except OSError:
            return False

    def get(self, path, **parameters):
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.port}/api/v1/{path}?{urllib.parse.urlencode(parameters)}", timeout=60) as answer:
                return json.load(answer)["data"]
        except urllib.error.HTTPError as error:
            raise RuntimeError(f"{path} {parameters}: {error.read().decode()}") from error

    def query(self, expression):
        """What an expression gives now: (labels, value) of each series."""
        return [(one["metric"], float(one["value"][1])) for one in self.get("query", query=expression)["result"]]
