//! The settings of `ExtractNewRecordState` for deletes and tombstones, with their older names.

use klamm_connect_api::settings::{Kind, Rule};
use klamm_connect_api::{Setting, Settings};

pub const MODE: Setting = Setting::string("delete.tombstone.handling.mode")
    .default("tombstone")
    .rule(Rule::OneOfAnyCase(&["drop", "tombstone", "rewrite", "rewrite-with-tombstone", "delete-to-tombstone"]))
    .doc("Whether a delete is dropped, becomes a tombstone, or is rewritten to the old row with the field __deleted.");
pub const OLD_DELETE_MODE: Setting = Setting::string("delete.handling.mode")
    .rule(Rule::OneOfAnyCase(&["drop", "none", "rewrite"]))
    .doc("Without delete.tombstone.handling.mode: whether a delete is dropped, has a null value, or is rewritten.");
pub const OLD_DROPS_TOMBSTONES: Setting = Setting::new("drop.tombstones", Kind::Boolean)
    .doc("Where delete.handling.mode applies: whether tombstones are dropped.");

/// What a delete becomes.
#[derive(Clone, Copy, PartialEq)]
pub enum Deletes {
    Dropped,
    NullWithSchema,
    NullWithoutSchema,
    OldRow,
}

/// Returns what a delete becomes, and whether tombstones are kept.
///
/// The two older settings mean what they did up to Debezium 3.1. But `drop.tombstones` alone has no effect, as
/// in later versions: its older meaning would drop the deletes of a working copy.
pub fn handling_of_deletes(settings: &Settings) -> (Deletes, bool) {
    if settings.is_set(&OLD_DELETE_MODE) && !settings.is_set(&MODE) {
        let deletes = match settings.text(&OLD_DELETE_MODE).to_ascii_lowercase().as_str() {
            "none" => Deletes::NullWithSchema,
            "rewrite" => Deletes::OldRow,
            _ => Deletes::Dropped,
        };
        return (deletes, settings.is(&OLD_DROPS_TOMBSTONES, "false"));
    }
    if settings.is_set(&OLD_DROPS_TOMBSTONES) {
        tracing::warn!("drop.tombstones has no effect here; delete.tombstone.handling.mode decides");
    }
    let deletes = match settings.text(&MODE).to_ascii_lowercase().as_str() {
        "drop" => Deletes::Dropped,
        "tombstone" => Deletes::NullWithSchema,
        "delete-to-tombstone" => Deletes::NullWithoutSchema,
        _ => Deletes::OldRow,
    };
    (deletes, settings.is(&MODE, "rewrite-with-tombstone"))
}
