-- After a restore. No export lists these transfers again, unless it names the file.
UPDATE leasehold_transfer SET receipt = 'restored', verdict = 'file', sent_at = NULL WHERE receipt = '~file'
