"""Prints the facts of one kind: python -m listers KIND"""

import sys

from listers import facts

print("\n".join(sorted(facts(sys.argv[1]))))
