"""The settlement job: a run for each period, whose chunks commit with their position in the application's database."""
