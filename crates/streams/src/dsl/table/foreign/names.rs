//! The names of a foreign-key join's topics and store (Kafka: `KTableImpl.doJoinOnForeignKey`).

/// The beginning of the names that Java generates for a join without a name.
const GENERATED: &str = "KTABLE-FK-JOIN-SUBSCRIPTION-";

#[derive(Default)]
pub(super) struct Names {
    pub subscriptions: String,
    pub store: String,
    pub responses: String,
}

impl Names {
    /// Derives the names from that of the join, which may be the name that Java has generated for its store.
    pub fn of(name: &str) -> Result<Names, String> {
        if name.is_empty() {
            return Err("a foreign-key join has an empty name".to_owned());
        }
        if name.starts_with("KTABLE-") {
            return Names::generated(name);
        }
        Ok(Names {
            subscriptions: format!("{name}-subscription-registration-topic"),
            store: format!("{name}-subscription-store"),
            responses: format!("{name}-subscription-response-topic"),
        })
    }

    /// Java numbers the names that it generates in a fixed order. The topic of subscriptions is 4 before the
    /// store, and the topic of responses is 4 after it.
    fn generated(name: &str) -> Result<Names, String> {
        let digits = name.strip_prefix(GENERATED).and_then(|rest| rest.strip_prefix("STATE-STORE-"));
        let number = digits.filter(|digits| digits.len() == 10).and_then(|digits| digits.parse::<u64>().ok());
        let Some(first) = number.and_then(|number| number.checked_sub(4)) else {
            return Err(format!(
                "{name} is not the name that Java generates for the store of a foreign-key join, such as \
                 {GENERATED}STATE-STORE-0000000010"
            ));
        };
        Ok(Names {
            subscriptions: format!("{GENERATED}REGISTRATION-{first:010}-topic"),
            store: name.to_owned(),
            responses: format!("{GENERATED}RESPONSE-{:010}-topic", first + 8),
        })
    }
}
