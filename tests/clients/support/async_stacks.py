"""Python's asynchronous drivers and frameworks behind one interface."""

import functools

from frameworks import asyncpg, psycopg, sqlalchemy, url_of

STACKS = ["asyncpg", "psycopg", "sqlalchemy+asyncpg", "sqlalchemy+psycopg"]


class Stack:
    def __init__(self, shop, name):
        self.is_session = "+" in name
        if self.is_session:
            url = url_of(shop, name.replace("sqlalchemy", "postgresql"))
            self.database = sqlalchemy.ext.asyncio.create_async_engine(url)
        else:
            connect = asyncpg.connect if name == "asyncpg" else psycopg.AsyncConnection.connect
            self.database = functools.partial(connect, shop.url or url_of(shop, "postgresql").render_as_string(False))

    async def __aenter__(self):
        self.connection = (
            sqlalchemy.ext.asyncio.AsyncSession(self.database) if self.is_session else await self.database()
        )
        return self

    async def __aexit__(self, *_):
        await self.connection.close()
        if self.is_session:
            await self.database.dispose()

    def transaction(self, lease):
        return self.connection.begin() if self.is_session else lease.atransaction(self.connection)

    def own_transaction(self):
        return self.connection.begin() if self.is_session else self.connection.transaction()

    async def execute(self, statement):
        await self.connection.execute(sqlalchemy.text(statement) if self.is_session else statement)
