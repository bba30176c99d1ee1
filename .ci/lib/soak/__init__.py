"""The parts of .ci/campaigns/soak."""
