//! The kinds of joins, and the names of their stores (Kafka: `KStreamImplJoin`, `OuterStreamJoinStoreFactory`).

use super::window::Side;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Inner,
    Left,
    Outer,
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

    /// The stores of left, right and unmatched records.
    pub fn stores(self, name: &str) -> Result<[String; 3], String> {
        if name.is_empty() {
            return Err("a join has an empty name".to_owned());
        }
        if name.starts_with("KSTREAM-") {
            return self.generated_stores(name);
        }
        let parts = match self {
            Kind::Inner => ["this", "other", "shared"],
            Kind::Left => ["this", "outer-other", "left-shared"],
            Kind::Outer => ["outer-this", "outer-other", "outer-shared"],
        };
        Ok(parts.map(|part| format!("{name}-{part}-join-store")))
    }

    /// In Java, the number of the left store determines the other names.
    fn generated_stores(self, name: &str) -> Result<[String; 3], String> {
        let left = if self == Kind::Outer { "KSTREAM-OUTERTHIS-" } else { "KSTREAM-JOINTHIS-" };
        let right = if self == Kind::Inner { "KSTREAM-JOINOTHER-" } else { "KSTREAM-OUTEROTHER-" };
        let digits = name.strip_prefix(left).and_then(|rest| rest.strip_suffix("-store"));
        let Some(number) = digits.filter(|it| it.len() == 10).and_then(|it| it.parse::<u64>().ok()) else {
            return Err(format!(
                "{name} is not the name that Java generates for the left store of this {}, such as {left}0000000004-store",
                self.label()
            ));
        };
        Ok([
            name.to_owned(),
            format!("{right}{:010}-store", number + 1),
            format!("KSTREAM-OUTERSHARED-{number:010}-store"),
        ])
    }
}
