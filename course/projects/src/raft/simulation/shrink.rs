//! Delta debugging: removes ever smaller parts of a list, as long as the rest still fails.

/// In a list of at most this length, any two items are also removed together.
const PAIRS_LENGTH_MAX: usize = 48;

/// If a list still fails, `attempt` returns those of its items that were used.
pub(super) fn shrink<T: Clone>(
    mut items: Vec<T>,
    mut attempt: impl FnMut(&[T]) -> Option<Vec<T>>,
) -> Vec<T> {
    loop {
        let before = items.len();
        let mut size = before.div_ceil(2);
        while size > 0 {
            let mut start = 0;
            while start < items.len() {
                let rest = [&items[..start], &items[items.len().min(start + size)..]].concat();
                match attempt(&rest) {
                    Some(used) => items = used,
                    None => start += size,
                }
            }
            size /= 2;
        }
        if items.len() == before {
            let count = if before <= PAIRS_LENGTH_MAX { before } else { 0 };
            let mut pairs = (0..count).flat_map(|b| (0..b).map(move |a| (a, b)));
            match pairs.find_map(|(a, b)| {
                attempt(&[&items[..a], &items[a + 1..b], &items[b + 1..]].concat())
            }) {
                Some(used) => items = used,
                None => return items,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_the_needed_items_remain_even_if_two_must_go_together() {
        let fails = |it: &[u32]| {
            it.contains(&70) && it.contains(&71) && it.contains(&3) == it.contains(&190)
        };
        assert_eq!(
            super::shrink((0..200).collect(), |it| fails(it).then(|| it.to_vec())),
            [70, 71]
        );
    }
}
