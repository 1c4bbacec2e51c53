-- A further condition for export_take.sql. A mark covers the payee, so it identifies the account.
   AND account IN (SELECT mark FROM (SELECT DISTINCT {mark} AS mark FROM ({accounts}) declared) marks WHERE mark <> '')
