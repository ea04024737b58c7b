//! Settings of balancing; Kafka does not have them.

use std::path::PathBuf;

use klamm_config::Properties;
use klamm_config::definition::Refusal;

use super::values::Values;
use crate::fault::SettingsFault;

const EXCLUDE: &str = "klamm.balance.exclude.topics";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BalanceSettings {
    pub mode: BalanceMode,
    pub bytes_per_second: i64,
    pub moves_per_broker: usize,
    pub tolerance_percent: i64,
    pub disk_max_percent: i64,
    pub replace_after_ms: Option<i64>,
    /// Names of topics, in which `*` stands for any text.
    pub excluded_topics: Vec<String>,
    /// The log directories of this broker that are emptied if they are cordoned.
    pub leaving_dirs: Vec<PathBuf>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BalanceMode {
    Manual,
    OnJoin,
    Continuous,
}

impl BalanceSettings {
    pub const PREFIX: &str = "klamm.balance.";
    pub const BYTES_PER_SECOND: &str = "klamm.balance.bytes.per.second";
    pub const LEAVING_DIRS: &str = "klamm.balance.decommission.log.dirs";
    /// The settings that hold for the whole cluster.
    pub const NAMES: [&str; 7] = [
        BalanceSettings::BYTES_PER_SECOND,
        "klamm.balance.disk.max.percent",
        EXCLUDE,
        "klamm.balance.mode",
        "klamm.balance.moves.per.broker",
        "klamm.balance.replace.after.ms",
        "klamm.balance.tolerance.percent",
    ];

    /// The settings among these properties, with defaults for the others.
    ///
    /// # Errors
    /// A value is invalid.
    pub fn of(properties: &Properties) -> Result<BalanceSettings, SettingsFault> {
        let (values, faults) = Values::read(properties.clone(), &Properties::new());
        match faults.into_iter().find(|fault| !fault.is_missing()) {
            Some(fault) => Err(fault),
            None => BalanceSettings::from_values(&values),
        }
    }

    pub(super) fn from_values(values: &Values) -> Result<BalanceSettings, SettingsFault> {
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || "._-*".contains(c);
        if !values.list(EXCLUDE).iter().all(|name| name.chars().all(is_allowed)) {
            let reason = "it is a list of topics, not a regular expression";
            let refusal = Refusal { reason, advice: "write it as orders,logs-*, for example" };
            return Err(SettingsFault::Refused { name: EXCLUDE, refusal });
        }
        Ok(BalanceSettings {
            mode: match values.text("klamm.balance.mode") {
                Some("on-join") => BalanceMode::OnJoin,
                Some("continuous") => BalanceMode::Continuous,
                _ => BalanceMode::Manual,
            },
            bytes_per_second: values.long(BalanceSettings::BYTES_PER_SECOND),
            moves_per_broker: values.int("klamm.balance.moves.per.broker").unsigned_abs() as usize,
            tolerance_percent: values.long("klamm.balance.tolerance.percent"),
            disk_max_percent: values.long("klamm.balance.disk.max.percent"),
            replace_after_ms: Some(values.long("klamm.balance.replace.after.ms")).filter(|ms| *ms >= 0),
            excluded_topics: values.list(EXCLUDE).to_vec(),
            leaving_dirs: values.list(BalanceSettings::LEAVING_DIRS).iter().map(PathBuf::from).collect(),
        })
    }

    pub fn excludes(&self, topic: &str) -> bool {
        self.excluded_topics.iter().any(|pattern| matches(pattern, topic))
    }
}

impl super::Settings {
    /// The values of [`BalanceSettings::NAMES`] that are in effect.
    pub fn balance_properties(&self) -> Properties {
        let text = |name: &str| (name.to_owned(), self.values.get(name).to_text().unwrap_or_default());
        BalanceSettings::NAMES.into_iter().map(text).collect()
    }
}

fn matches(pattern: &str, name: &str) -> bool {
    let Some((first, rest)) = pattern.split_once('*') else { return pattern == name };
    let (middle, last) = rest.rsplit_once('*').unwrap_or(("", rest));
    let Some(between) = name.strip_prefix(first).and_then(|rest| rest.strip_suffix(last)) else {
        return false;
    };
    middle.split('*').try_fold(between, |text, part| Some(text.split_once(part)?.1)).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_star_stands_for_any_text() {
        for (pattern, name) in
            [("a", "a"), ("*", "a"), ("a*", "a"), ("*.b", "a.b"), ("a*b*c", "a-b-b-c"), ("a**", "ab")]
        {
            assert!(matches(pattern, name), "{pattern} {name}");
        }
        for (pattern, name) in [("a", "ab"), ("a*a", "a"), ("a.*", "ab"), ("a*b*c", "a-c"), ("*b*a*", "ab")] {
            assert!(!matches(pattern, name), "{pattern} {name}");
        }
    }

    #[test]
    fn a_regular_expression_is_refused() {
        let fault = BalanceSettings::of(&[(EXCLUDE.to_owned(), "^a|b".to_owned())].into()).unwrap_err();
        assert!(fault.to_string().contains("not a regular expression"), "{fault}");
    }
}
