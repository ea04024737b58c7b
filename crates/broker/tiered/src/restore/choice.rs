//! What the user selects, and why a topic is not restored.

use std::fmt;

use klamm_base::Uuid;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Selection {
    /// The names of the topics to restore. If it is empty, all are restored.
    pub topics: Vec<String>,
    pub excluded: Vec<String>,
    /// The ids to use for names that have several.
    pub ids: Vec<Uuid>,
    /// Without it, a topic gets the factor in the backup, or else the default of the new cluster.
    pub replication_factor: Option<i16>,
    /// Topics with records get unlimited retention, whatever the backup has.
    pub has_unlimited_retention: bool,
    /// Retention deletes no restored records until the operator releases them.
    pub holds_retention: bool,
    /// The topics come back as the store had them at this time.
    pub at_ms: Option<i64>,
    /// The only topic gets this name.
    pub new_name: Option<String>,
}

impl Selection {
    pub fn includes_all(&self) -> bool {
        self.topics.is_empty() && self.excluded.is_empty()
    }

    /// Whether the result may differ from a topic that exists, so that it cannot be a repair.
    pub fn makes_other_topics(&self) -> bool {
        self.at_ms.is_some() || self.new_name.is_some()
    }

    pub fn includes(&self, name: &str) -> bool {
        let is_named_in = |names: &[String]| names.iter().any(|other| other == name);
        let is_selected = self.topics.is_empty() || is_named_in(&self.topics);
        is_selected && !is_named_in(&self.excluded)
    }
}

/// Why a topic of the store is not restored, although nothing is wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeftOut {
    Schemas,
    /// Its segments are older than the backup, which does not have it.
    Deleted,
    NoSegments,
    /// Another id was chosen for its name.
    OtherId,
}

/// Why nothing is restored until the user decides.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Conflict {
    UnknownTopic(String),
    UnknownId(Uuid),
    /// A topic that the user has named would be left out.
    LeftOut(String, LeftOut),
    SeveralIds(String, Vec<Uuid>),
    /// The cluster has a topic of this name with another id.
    NameInUse(String),
    /// The cluster has the topic itself, whose records stay as they are.
    Living(String),
    /// There is nothing to give another name.
    NoRecords(String),
    /// An earlier run has recorded segments that are not usable any more.
    StoreChanged(String),
    Encrypted(String),
}

impl fmt::Display for LeftOut {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            LeftOut::Schemas => "the store does not have the records of the Schema Registry",
            LeftOut::Deleted => {
                "it was deleted before the backup, or belongs to another cluster; --topic-id restores it"
            }
            LeftOut::NoSegments => "it has no usable segment and no backup",
            LeftOut::OtherId => "another id is used for this name",
        })
    }
}

impl fmt::Display for Conflict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Conflict::UnknownTopic(name) => write!(f, "the store has no topic {name}"),
            Conflict::UnknownId(id) => write!(f, "no selected topic has the id {id}"),
            Conflict::LeftOut(name, why) => write!(f, "topic {name} is not restored: {why}"),
            Conflict::SeveralIds(name, ids) => {
                let ids = Vec::from_iter(ids.iter().map(Uuid::to_string)).join(", ");
                write!(f, "topic {name} has several ids ({ids}), so choose one with --topic-id")
            }
            Conflict::NameInUse(name) => write!(
                f,
                "the cluster has a topic {name} with another id, so choose a free name with --as, or use another cluster"
            ),
            Conflict::Living(name) => write!(
                f,
                "topic {name} exists, and a restore removes no records; --as restores it beside that, and --group sets a \
                 group back"
            ),
            Conflict::NoRecords(name) => write!(f, "the store has no records of topic {name}"),
            Conflict::StoreChanged(name) => write!(
                f,
                "segments of topic {name} have disappeared since an earlier run, so stop the old cluster, and restore \
                 into an empty one"
            ),
            Conflict::Encrypted(name) => {
                write!(f, "topic {name} has encrypted segments, which Klamm cannot read")
            }
        }
    }
}
