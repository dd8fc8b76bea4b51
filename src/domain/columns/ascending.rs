//! Ascending numbers.

/// A sorted list.
#[derive(Clone, Debug, Default)]
pub(crate) struct Ascending(Vec<u64>);

impl Ascending {
    /// How many numbers there are.
    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    /// Appends `number`, which must be greater than all others.
    pub(crate) fn push(&mut self, number: u64) {
        debug_assert!(self.last() < Some(number), "{number} after {:?}", self.last());
        self.0.push(number);
    }

    /// The last number.
    pub(crate) fn last(&self) -> Option<u64> {
        self.0.last().copied()
    }

    /// The number at `index`, from 0.
    pub(crate) fn get(&self, index: usize) -> Option<u64> {
        self.0.get(index).copied()
    }

    /// The numbers from `index` on.
    pub(crate) fn iter_from(&self, index: usize) -> impl Iterator<Item = u64> {
        self.0[index.min(self.len())..].iter().copied()
    }

    /// How many numbers are below `number`.
    pub(crate) fn rank(&self, number: u64) -> usize {
        // The fast path: most callers ask about the end.
        if self.last() < Some(number) {
            self.len()
        } else {
            self.0.partition_point(|other| *other < number)
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn it_is_a_sorted_list(gaps in proptest::collection::vec(prop_oneof![1u64..3, 1u64..300, 1u64..1 << 40], 0..200)) {
            let mut numbers = Vec::new();
            let mut ascending = Ascending::default();
            for gap in gaps {
                numbers.push(numbers.last().unwrap_or(&0) + gap);
                ascending.push(numbers[numbers.len() - 1]);
            }
            prop_assert_eq!(ascending.len(), numbers.len());
            prop_assert_eq!(ascending.get(numbers.len()), None);
            for (index, number) in numbers.iter().enumerate() {
                prop_assert_eq!(ascending.get(index), Some(*number));
                prop_assert_eq!(ascending.iter_from(index).collect::<Vec<_>>(), &numbers[index..]);
                for probe in [number - 1, *number, number + 1] {
                    prop_assert_eq!(ascending.rank(probe), numbers.partition_point(|n| *n < probe));
                }
            }
        }
    }
}
