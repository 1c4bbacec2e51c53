"""The images that docker-compose.yml names, built where no registry of images is reached: ours from the Dockerfile as it
is, the others as stand-ins (a folder each) under the official names."""
import os
import re
import shutil

import base_image
import conda
import kafka
import mysql
from stack import Stack

HERE = os.path.dirname(os.path.abspath(__file__))
CORE = ("postgres", "kafka")      # the stand-ins that `docker compose up` needs without any profile
METRICS = ("prometheus", "grafana")


def names_in(compose_file):
    """{"postgres": "postgres:15", …}: the part before the tag, without the owner, and the whole name."""
    with open(compose_file, encoding="utf-8") as file:
        images = re.findall(r"^\s*image:\s*(\S+)$", file.read(), re.MULTILINE)
    return {image.split(":")[0].split("/")[-1]: image for image in images}


def _build(engine, name, folder, *options):
    arguments = [word for pair in base_image.proxy_environment().items() for word in ("--build-arg", "=".join(pair))]
    engine.docker("build", "--quiet", "--network", "host", "--tag", name, *arguments, *options, folder, limit=900)


def _kafka_context(folder, image, tell):
    """The stand-in's folder with the jars in it; they must be of the version that the image's tag promises."""
    jars = kafka.jars(tell)
    version = image.split(":")[1]
    if not os.path.exists(f"{jars}/kafka_2.13-{version}.jar"):
        raise RuntimeError(f"docker-compose.yml names {image}, but tools/local/kafka/pom.xml fetches another version")
    shutil.copytree(f"{HERE}/kafka", folder)
    shutil.copytree(jars, f"{folder}/libs")
    return folder


def _build_with_program(engine, image, program, tell):
    """Builds the stand-in of `image` from its folder and a copy of the installation that has `program` in its bin/."""
    tell(f"building {image}")
    name = image.split(":")[0]
    folder = f"{engine.run_folder}/{name}"
    shutil.copytree(f"{HERE}/{name}", folder)
    shutil.copytree(os.path.dirname(os.path.dirname(program)), f"{folder}/prefix", symlinks=True)
    _build(engine, image, folder)
    shutil.rmtree(folder)


def _first_base(dockerfile):
    with open(dockerfile, encoding="utf-8") as file:
        return re.search(r"^FROM (\S+)", file.read(), re.MULTILINE)[1]


def _build_from_conda(engine, dockerfile, tell):
    """Builds the stand-in of the image that `dockerfile` starts from, in the version that its tag names."""
    image = _first_base(dockerfile)
    name, version = re.match(r"(\w+):([\d.]+)", image).groups()
    prefix = conda.environment(f"{name}-{version}", f"{name}={version}", alternative="leave the tests of Compose out")
    _build_with_program(engine, image, prefix / "bin" / name, tell)


def load_bases(engine, project, tell):
    """Gives the engine the images that the project's own Dockerfile needs."""
    base_image.load(engine, tell)
    _build_from_conda(engine, f"{project}/Dockerfile", tell)


def build(engine, project, tell, profiles=()):
    """Builds the stand-ins, and has Compose build our own images; what has not changed comes from the engine's cache."""
    names = names_in(f"{project}/docker-compose.yml")
    load_bases(engine, project, tell)
    _build_from_conda(engine, f"{project}/examples/Dockerfile", tell)
    for name in CORE + (METRICS if "metrics" in profiles else ()):
        tell(f"building {names[name]}")
        _build(engine, names[name], _kafka_context(f"{engine.run_folder}/kafka", names[name], tell) if name == "kafka" else f"{HERE}/{name}")
    if "royalties" in profiles:
        _build_with_program(engine, names["mysql"], mysql.server_program(names["mysql"].split(":")[1]), tell)
        _build_with_program(engine, _first_base(f"{project}/examples/spring-batch/Dockerfile"), os.path.realpath(shutil.which("mvn")), tell)
    tell("docker compose build")
    Stack(engine, project, profiles).compose("build", limit=1800)
    engine.docker("image", "prune", "--force")


def build_version(engine, project, version, image, tell):
    """Builds the sources' own image as another version of them, under another name."""
    load_bases(engine, project, tell)
    tell(f"building {image}, of version {version}")
    folder = f"{engine.run_folder}/version"
    shutil.copytree(project, folder, symlinks=True)
    path = f"{folder}/CMakeLists.txt"
    with open(path, encoding="utf-8") as file:
        text, count = re.subn(r"(?m)^(project\(leasehold VERSION )\S+", rf"\g<1>{version}", file.read())
    assert count == 1, "CMakeLists.txt names no version"
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    _build(engine, image, folder)
