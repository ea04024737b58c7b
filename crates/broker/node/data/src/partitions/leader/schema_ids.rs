//! Checks the schema ids of a batch against the subjects of its topic.
//!
//! An answer of the registry that allows an id is used however old it is. One that does not counts only if the registry was
//! asked after the request had arrived: the producer may have registered the schema just before it sent the request.

use std::collections::BTreeMap;

use klamm_base::Mono;
use klamm_node_host::waiting::schema_lookups::{Answer, SchemaLookups};
use klamm_records::{BatchView, CheckedIds, Field, IdVerdict, Limits, Refusal, Scratch, check_schema_ids};
use klamm_settings::topic::{SchemaValidation, SubjectNameStrategy};

/// What a request knows about schema ids.
#[derive(Clone, Copy)]
pub struct KnownSchemas<'a> {
    pub lookups: &'a SchemaLookups,
    /// Those that it has waited for, which the cache may have dropped meanwhile.
    pub answers: Option<&'a BTreeMap<i32, Answer>>,
    pub arrived: Mono,
}

/// Why a batch cannot be appended, or not yet.
#[derive(Debug)]
pub enum SchemaFailure {
    Refused(Refusal),
    /// The registry must be asked for these ids.
    Undecided(Vec<i32>),
    NoRegistry,
}

/// The subjects that a key or a value may have.
#[derive(Clone, Copy)]
pub struct Subjects<'a> {
    strategy: SubjectNameStrategy,
    topic: &'a str,
    field: Field,
}

impl<'a> Subjects<'a> {
    pub fn of(validation: &SchemaValidation, topic: &'a str, field: Field) -> Subjects<'a> {
        let strategy = if field == Field::Key { validation.key_strategy } else { validation.value_strategy };
        Subjects { strategy, topic, field }
    }

    /// The broker does not parse schemas, so a record name is any name that the default strategy does not give.
    fn contains(&self, subject: &str) -> bool {
        let after_topic = subject.strip_prefix(self.topic).and_then(|rest| rest.strip_prefix('-'));
        let has_record_name = !subject.ends_with("-key") && !subject.ends_with("-value");
        match self.strategy {
            SubjectNameStrategy::Topic => after_topic == Some(self.field.name()),
            SubjectNameStrategy::Record => has_record_name,
            SubjectNameStrategy::TopicRecord => has_record_name && after_topic.is_some(),
        }
    }
}

impl std::fmt::Display for Subjects<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.strategy {
            SubjectNameStrategy::Topic => write!(f, "subject {}-{}", self.topic, self.field.name()),
            SubjectNameStrategy::Record => write!(f, "subject <record name>"),
            SubjectNameStrategy::TopicRecord => write!(f, "subject {}-<record name>", self.topic),
        }
    }
}

impl KnownSchemas<'_> {
    /// Checks a batch that has passed [`klamm_records::validate`] with the same limits.
    pub fn check(
        &self,
        batch: &[u8],
        topic: &str,
        validation: &SchemaValidation,
        limits: &Limits,
        scratch: &mut Scratch,
    ) -> Result<(), SchemaFailure> {
        if !self.lookups.has_registry() {
            return Err(SchemaFailure::NoRegistry);
        }
        let batch =
            BatchView::parse(batch).map_err(|fault| SchemaFailure::Refused(Refusal::Corrupt(fault)))?;
        let mut has_refused_id = false;
        let judge = |field, id| {
            let verdict = self.judge(Subjects::of(validation, topic, field), id);
            has_refused_id |= matches!(verdict, IdVerdict::UnknownId | IdVerdict::OtherSubject);
            verdict
        };
        let checked = check_schema_ids(&batch, fields(validation), limits, scratch, judge);
        let CheckedIds { errors, undecided } =
            checked.map_err(|fault| SchemaFailure::Refused(Refusal::Records(fault)))?;
        // A batch of made-up ids is refused after one round of lookups.
        let is_given_up =
            has_refused_id && self.answers.is_some() && undecided.len() >= CheckedIds::UNDECIDED_MAX;
        match (undecided.is_empty() || is_given_up, errors.total) {
            (false, _) => Err(SchemaFailure::Undecided(undecided)),
            (true, 0) => Ok(()),
            (true, _) => Err(SchemaFailure::Refused(Refusal::RecordErrors(errors))),
        }
    }

    fn judge(&self, wanted: Subjects<'_>, id: i32) -> IdVerdict {
        let own = self.answers.and_then(|answers| answers.get(&id)).cloned();
        match own.or_else(|| self.lookups.cached(id, self.arrived)) {
            Some(answer) if answer.subjects.iter().any(|subject| wanted.contains(subject)) => {
                IdVerdict::Accepted
            }
            Some(answer) if answer.asked_at < self.arrived => IdVerdict::Undecided,
            Some(answer) if answer.subjects.is_empty() => IdVerdict::UnknownId,
            Some(_) => IdVerdict::OtherSubject,
            None => IdVerdict::Undecided,
        }
    }
}

fn fields(validation: &SchemaValidation) -> &'static [Field] {
    match (validation.has_keys, validation.has_values) {
        (true, true) => &[Field::Key, Field::Value],
        (true, false) => &[Field::Key],
        (false, true) => &[Field::Value],
        (false, false) => &[],
    }
}
