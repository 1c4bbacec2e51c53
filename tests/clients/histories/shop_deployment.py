"""A deployment whose application is an example, with corrections and the examples' bank."""

import datetime
import json
import re
import shutil
import sys
from decimal import Decimal

import own_corrections
import release
from applications import python_environment
from deployment import HERE, Deployment
from django_example import edit
from example_shop import request
from java_client import JAVA
from kafka import JVM_QUICK
from leasectl import YES
from processes import Child, free_port
from python_client import compiled_client
from shops import mysql_shop, postgresql_shop
from spring_builds import OPTIONAL, compile_java, join, libraries, starter
from waiting import eventually

UNUSED_CLASSES = ("FileCleanup", "SellerController", "Security")
TIMER_INTERVAL = datetime.timedelta(minutes=10)
SENDERS = {
    "django": ("transfers.py", "Sender(send, find=bank.find,", "Sender(leasehold.to_batch_file,"),
    "spring": ("Transfers.java", "new Sender(this::send).find(bank::find)", "Sender.forBatchFiles()"),
}


class ShopDeployment(Deployment):
    """Its worker always runs. The job and the release run only in `fire_timer`."""

    def __init__(self, servers, folder, app, client):
        super().__init__(servers, folder, app, client, bank=None)
        self.framework = "django" if client == "python" else "spring"
        self.scheme = "mysql" if app.is_mysql else "postgresql"
        self.source = folder / self.framework
        self.job_file = self.source / ("shop/jobs.py" if client == "python" else "src/main/java/shop/Royalties.java")
        self.now = None
        self.version = 1
        self.change_example = own_corrections.follow
        self.is_sender_for_files = self.has_made_files = False

    def open_shop(self, first_month):
        self.first_month = first_month
        self.copy_example()
        self._start_bank()
        setup_file = self.folder / "leasehold.ini"
        setup_file.write_text("[application]\nname = shop\n[transfers]\n")
        self._install()
        self._migrate()
        setup_file.write_text(re.sub(r"login = .*\n|\[files\][^[]*", "", (self.source / "leasehold.ini").read_text()))
        self.ctl("apply", setup_file).check(YES)
        self._start_forwarder()
        if self.framework == "django":
            self.call("start_worker")
        else:
            self._start_host()

    def copy_example(self):
        shutil.copytree(release.ROOT / "examples" / self.framework, self.source)
        self.change_example(self.framework, self.source)

    def deploy(self):
        """The new version's watched query has one more condition, which is always true."""
        self._replace_job(*self._rewording())
        self.version += 1

    def switch_sender(self):
        """Deploys the Sender for batch files in place of the one that calls the bank, or the other way round."""
        file, for_bank, for_files = SENDERS[self.framework]
        old, new = (for_files, for_bank) if self.is_sender_for_files else (for_bank, for_files)
        edit(self.job_file.with_name(file), old, new)
        self.is_sender_for_files, self.has_made_files = not self.is_sender_for_files, True
        self.restart()

    def change_calendar(self, every, first):
        self.first_month = first
        if self.framework == "django":
            self._replace_job(r'Calendar\("\w+"', f'Calendar("{every}"')
        else:
            self._replace_job(r"Every\.[A-Z]+", f"Every.{every.upper()}")

    def fire_timer(self):
        refusal = self.call_jobs()
        self.await_transfers()
        return refusal

    def call_jobs(self):
        """Returns the error of a call that was refused."""
        self.now += TIMER_INTERVAL
        return self.call("timer", self.now.isoformat())

    def await_transfers(self):
        eventually(self._have_transfers_ended, 180, "no transfer waits")

    def read_statement(self):
        return json.loads(request("GET", f"{self.bank_url}/transfers")[1], parse_float=Decimal)

    def book_differences(self, month):
        """The server's clock is not that of the search, so the query gets the time as a constant."""
        query = own_corrections.differences_query(self.framework, self.scheme, month)
        query = re.sub(r"now\(\)|UTC_TIMESTAMP\(\)", f"TIMESTAMP '{self.now:%F %T}'", query)
        self.app.query(own_corrections.block("book") + query)
        assert not self.app.query(query), "a second run would book more"

    def _have_transfers_ended(self):
        """Waits postpones a transfer that a worker has claimed in advance and has given back."""
        self.waits.skip_delays()
        self.waits.until_rest(has_workers=lambda: True)
        return not self.place.database.query("SELECT 1 FROM lease.lease WHERE state = 'ready'")

    def _rewording(self):
        if self.framework == "django":
            return r"Sale\.objects", f"Sale.objects.exclude(id=-{self.version})"
        return " GROUP BY", f" AND id <> -{self.version} GROUP BY"

    def _replace_job(self, pattern, new):
        own_corrections.rewrite(self.job_file, pattern, new)
        self.restart()

    def restart(self):
        self.host.kill()
        self.host.wait()
        self.waits.expire_grants()
        self._start_host()
        if self.framework == "django":
            self.call("start_worker")

    def _start_bank(self):
        port = free_port()
        self.bank_url = f"http://127.0.0.1:{port}"
        bank = Child("bank", [sys.executable, release.ROOT / "examples/bank.py", port], self.folder / "bank.log")
        self.callback(bank.start().stop)
        eventually(lambda: request("GET", f"{self.bank_url}/transfers")[0], 60, "the bank listens")

    def _migrate(self):
        if self.framework == "django":
            self._start_host()
            self.call("migrate")
            return
        edit(self.job_file.with_name("Seller.java"), "@StoredFile", "// @StoredFile")
        for statement in (self.source / f"schema/{self.scheme}.sql").read_text().split(";\n")[:-1]:
            self.app.query(statement)

    def _host_command(self):
        env = ["env", f"SHOP_FIRST_MONTH={self.first_month}", f"SHOP_BANK_URL={self.bank_url}", "no_proxy=127.0.0.1"]
        if self.framework == "django":
            env += [f"PYTHONPATH={compiled_client()}:{self.source}", f"SHOP_DATABASE={self.app.url}"]
            env += ["DJANGO_SETTINGS_MODULE=config.settings"]
            return [*env, python_environment() / "bin/python", "-B", HERE / "shop_host.py"]
        sources = [path for path in sorted(self.job_file.parent.iterdir()) if path.stem not in UNUSED_CLASSES]
        classpath = starter() + [jar for jar in libraries(3) if not OPTIONAL.search(jar.name)]
        classes = compile_java("shop", [*sources, HERE / "ShopHost.java"], classpath)
        url = (mysql_shop if self.app.is_mysql else postgresql_shop)(self.app.database).jdbc_url
        settings = [f"--spring.datasource.url={url}", "--shop.cron=-"]
        return [*env, *JAVA, *JVM_QUICK, "-cp", join([classes, *classpath, HERE]), "shop.ShopHost", *settings]
