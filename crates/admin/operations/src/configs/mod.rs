//! Settings of topics, brokers, groups and loggers.
//!
//! - `resource`: what has settings; `setting`: one setting; `levels`: where its value comes from; `values`: units
//! - `describe`: the settings of a resource; `change`: sets and resets them; `outcome`, `warnings`: the effect
//! - `remote_warnings`: the effect on remote storage

mod change;
mod describe;
mod levels;
mod outcome;
mod remote_warnings;
mod resource;
mod setting;
mod values;
mod warnings;

pub use change::{SetConfig, UnsetConfig};
pub(crate) use describe::entries_of;
pub use describe::{ConfigQuery, Settings, describe};
pub use outcome::{ChangedSetting, ChangedSettings};
pub use remote_warnings::REMOTE_STORAGE_ENABLE;
pub use resource::ConfigKind;
pub use setting::{ConfigOrigin, ConfigType, ConfigUnit, ConfigValue, Setting};
pub(crate) use values::{parse_values, with_suggestion};
pub(crate) use warnings::{MIN_INSYNC, count_older, too_few_replicas};
