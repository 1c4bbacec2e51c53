-- Follows the lines of export_list.sql, and adds each account. It is NULL if it has changed since the export.
  LEFT JOIN (SELECT DISTINCT {mark} AS mark, CONCAT(account, '') AS number FROM ({accounts}) declared) marks
    ON marks.mark = listed.account AND marks.mark <> ''
