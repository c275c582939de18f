"""An application whose views, models and migrations do not mention Assent."""
