"""One attempt of a run or an item, and the rules for its writes and its ending."""
