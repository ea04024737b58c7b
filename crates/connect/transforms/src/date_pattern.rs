//! Settings that are patterns of Java's `SimpleDateFormat`.

use klamm_connect_api::Failure;
use klamm_connect_api::settings::Rule;
use klamm_java::time::DatePattern;

/// The rule for such a setting.
pub const RULE: Rule = Rule::Custom(|text| DatePattern::new(text).err().map(|fault| fault.to_string()));

/// # Errors
/// A fatal failure if a letter is unknown, or a quote is not closed.
pub fn parse(text: &str) -> Result<DatePattern, Failure> {
    DatePattern::new(text).map_err(|fault| Failure::fatal(format!("invalid date pattern {text}: {fault}")))
}
