//! The kinds of joins, and the names of their stores (Kafka: `KStreamImplJoin`, `OuterStreamJoinStoreFactory`).

use super::window::Side;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Inner,
    Left,
    Outer,
}

/// The names of the stores of a join.
pub(super) struct StoreNames {
    pub left: String,
    pub right: String,
    /// An inner join does not have this store.
    pub unmatched: String,
}

impl Kind {
    /// Whether records of this side are emitted without a partner.
    pub fn is_outer(self, side: Side) -> bool {
        self == Kind::Outer || (self == Kind::Left && side == Side::Left)
    }

    pub fn label(self) -> &'static str {
        match self {
            Kind::Inner => "join",
            Kind::Left => "left-join",
            Kind::Outer => "outer-join",
        }
    }

    /// Derives the names of the stores from that of the join, which may be the name that Java has generated
    /// for its left store.
    pub fn stores(self, name: &str) -> Result<StoreNames, String> {
        if name.is_empty() {
            return Err("a join has an empty name".to_owned());
        }
        if name.starts_with("KSTREAM-") {
            return self.generated_stores(name);
        }
        let [left, right, unmatched] = match self {
            Kind::Inner => ["this", "other", "shared"],
            Kind::Left => ["this", "outer-other", "left-shared"],
            Kind::Outer => ["outer-this", "outer-other", "outer-shared"],
        };
        let store = |part: &str| format!("{name}-{part}-join-store");
        Ok(StoreNames { left: store(left), right: store(right), unmatched: store(unmatched) })
    }

    /// In Java, the number of the left store determines the other names.
    fn generated_stores(self, name: &str) -> Result<StoreNames, String> {
        let left = if self == Kind::Outer { "KSTREAM-OUTERTHIS-" } else { "KSTREAM-JOINTHIS-" };
        let right = if self == Kind::Inner { "KSTREAM-JOINOTHER-" } else { "KSTREAM-OUTEROTHER-" };
        let digits = name.strip_prefix(left).and_then(|rest| rest.strip_suffix("-store"));
        let number = digits.filter(|digits| digits.len() == 10).and_then(|digits| digits.parse::<u64>().ok());
        let Some(number) = number else {
            return Err(format!(
                "{name} is not the name that Java generates for the left store of this {}, such as {left}0000000004-store",
                self.label()
            ));
        };
        Ok(StoreNames {
            left: name.to_owned(),
            right: format!("{right}{:010}-store", number + 1),
            unmatched: format!("KSTREAM-OUTERSHARED-{number:010}-store"),
        })
    }
}
