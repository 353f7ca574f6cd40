"""Prints the figures of both halves. Only the tuning half's failures are named, so that the other stays unseen."""

from itertools import product

from bench.suggestions.scoring import SPLITS, score_split


def main() -> None:
    """Score each half, and again with names that end as a real trust's do."""
    for suffix, split in product(("", " Certification"), SPLITS):
        score = score_split(split, suffix)
        print(
            f"{split}{suffix and ', ending in'}{suffix}: "
            f"{score.suggested} of {score.right} right courses suggested, {score.certain} as certain; "
            f"{len(score.wrong)} wrong certain mappings among {score.right + score.near_misses} names"
        )
        if split == "tuning":
            print(f"  missed: {score.missed}\n  wrong: {score.wrong}")


if __name__ == "__main__":
    main()
