"""The settlement job: a run for each period, whose chunks commit with their position in the application's database.

A call goes from calendar_call.py, which picks the periods, through call.py, which gets a period's lease, to
period/attempt.py. spec.py has what the user has declared, and chunks.py the loop that calls the user's function.
"""
