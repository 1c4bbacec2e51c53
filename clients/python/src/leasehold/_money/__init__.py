"""Money: the release of a sealed period, and the sending of its transfers."""
