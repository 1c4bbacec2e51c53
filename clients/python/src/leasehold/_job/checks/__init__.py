"""Each module here looks for one reason why a period must wait, must not begin, or may be wrong."""
