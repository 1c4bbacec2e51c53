"""docker-compose.yml, unchanged, on an engine of the test's own: up, down, and what its containers say."""
import contextlib
import json
import os
import shutil
import subprocess

import yaml

import base_image
from engine import Engine
from processes import run
from waiting import eventually

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))))
# What is no part of the sources: it would only make the copy large, or is somebody's secret.
LEFT_OUT = shutil.ignore_patterns(".git", ".cache", "build*", "secrets", "__pycache__", ".pytest_cache", "worktrees")
OWNER = 1234      # of the copy: an ordinary user of the host


def copy_project(folder):
    """A copy of the sources as a fresh clone has them, without secrets. Its override file only lets builds reach this machine's mirrors."""
    shutil.copytree(ROOT, folder, ignore=LEFT_OUT, symlinks=True)
    run(["chown", "-R", f"{OWNER}:{OWNER}", folder])
    with open(f"{folder}/docker-compose.yml", encoding="utf-8") as file:
        services = yaml.safe_load(file)["services"]
    reach = {"build": {"network": "host", "args": base_image.proxy_environment()}}
    with open(f"{folder}/docker-compose.override.yml", "w", encoding="utf-8") as file:
        json.dump({"services": {name: reach for name, service in services.items() if "build" in service}}, file)
    return folder


class Stack:
    def __init__(self, engine, project, profiles=()):
        self.engine = engine
        self.project = project
        self.profiles = [word for profile in profiles for word in ("--profile", profile)]

    def compose(self, *words, limit=180):
        """Runs docker compose and returns what it printed; raises with that when it fails."""
        return run(self.engine.command("compose", *self.profiles, *words), env=self.engine.environment, cwd=self.project, limit=limit)

    def try_compose(self, *words, limit=180):
        """As compose(), but returns the ended process, whose `stdout` has both streams."""
        return subprocess.run(self.engine.command("compose", *self.profiles, *words), env=self.engine.environment, cwd=self.project,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=limit)

    def run_tool(self, service, *words, stdin="", limit=600):
        """`docker compose run --rm`, as the manual has it; returns (exit code, standard output)."""
        done = subprocess.run(self.engine.command("compose", "run", "--rm", "-T", service, *words), env=self.engine.environment, cwd=self.project,
                              input=stdin, stdout=subprocess.PIPE, text=True, timeout=limit)
        return done.returncode, done.stdout

    def up(self, *words):
        self.compose("up", "--detach", *words, limit=600)

    def down(self):
        self.compose("down", "--volumes", "--remove-orphans")

    def container(self, service):
        """The id of the service's container, also of one that has ended."""
        return self.engine.docker("ps", "--all", "--quiet", "--filter", f"label=com.docker.compose.service={service}")

    def inspect(self, service):
        return json.loads(self.engine.docker("inspect", self.container(service)))[0]

    def is_healthy(self, service):
        return self.inspect(service)["State"]["Health"]["Status"] == "healthy"

    def wait_healthy(self, *services, limit):
        for service in services:
            eventually(lambda: self.is_healthy(service), limit, f"{service} is healthy", every=0.5)

    def logs(self, service):
        return run(self.engine.command("logs", self.container(service)), env=self.engine.environment)

    def run_in(self, service, *words, limit=90):
        """Runs a command in the service's container; returns (exit code, standard output)."""
        done = subprocess.run(self.engine.command("exec", self.container(service), *words), env=self.engine.environment,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=limit)
        if done.stderr:
            print(done.stderr.decode("utf-8", "replace"), end="")
        return done.returncode, done.stdout.decode("utf-8", "replace")

    def tell_state(self):
        """For a failure: what runs, and the end of every log."""
        print(self.compose("ps"))
        print(self.compose("logs", "--no-color", "--tail=40"))


@contextlib.contextmanager
def running(project, tell, has_failed, profiles=(), prepare=lambda engine: None, words=()):
    """The stack, up, on an engine whose images are there; gone afterwards. `prepare` is called with the engine before it is brought up; if has_failed()
    in the end, or if it does not come up, its state is told. `words` are further arguments of `up`."""
    with Engine("own") as engine:
        stack = Stack(engine, project, profiles)
        try:
            prepare(engine)
            tell("docker compose up")
            stack.up(*words)
            yield stack
            if has_failed():
                stack.tell_state()
        except BaseException:
            stack.tell_state()
            raise
        finally:
            stack.down()
