"""Fixtures: a cluster of three brokers for the tests of one file."""

import pytest

from harness import Place
from kafka_cluster import Cluster
from leasectl import small_topics
from system import temporary_folder


@pytest.fixture(name="cluster", scope="module")
def fixture_cluster(build):
    with temporary_folder(in_memory=True) as folder:
        cluster = Cluster(folder)
        try:
            yield cluster.start()
        finally:
            cluster.stop()
            cluster.keep_logs(build)


@pytest.fixture(name="bare_wide_place")
def fixture_bare_wide_place(postgres, cluster, build, folder):
    """A place on the cluster that has tables and no topics yet."""
    cluster.heal()
    place = Place(postgres, cluster, build, folder)
    place.copy_schema()
    yield place
    cluster.heal()
    place.close()


@pytest.fixture(name="wide_place")
def fixture_wide_place(bare_wide_place):
    """With topics of three partitions, each in three copies."""
    return small_topics(bare_wide_place, copies=3)
