//! The converters and transforms of a task (Kafka: `TransformationChain`, `TransformationStage`).

use bytes::Bytes;
use klamm_connect_api::plugin::Factory;
use klamm_connect_api::{
    ConvertFault, Converter, Failure, LocalFuture, Origin, Plugins, Predicate, Record, Role, SchemaAndValue,
    Settings, Transform, Verdict, Warnings,
};
use tokio::time::Instant;

use crate::config::classes::{find_class, names, not_found};
use crate::config::common::{NEGATE, PREDICATE, TRANSFORMS, TYPE};
use crate::config::connector::{ConnectorConfig, ConverterChoice};
use crate::config::{refused, unchecked};
use crate::errors::policy::{Fault, Policy, Stage};

/// Maximum number of lookups for one value, in case a converter never finds what it lacks.
const LOOKUPS_MAX: u32 = 100;

type Make = fn(&Settings, Role) -> Result<Box<dyn Converter>, Failure>;

/// The class of a converter with valid settings.
pub struct FoundConverter {
    setting: &'static str,
    pub class: &'static str,
    make: Make,
    pub settings: Settings,
    role: Role,
}

/// Finds the class of a converter for a part of the records, and checks its settings.
///
/// # Errors
/// The class is unknown or cannot convert this part, or its settings are invalid.
pub fn find_converter(
    plugins: &Plugins,
    choice: &ConverterChoice,
    role: Role,
) -> Result<FoundConverter, Failure> {
    let setting = choice.setting;
    let name = &choice.class;
    let owner = if choice.is_default { "the worker's " } else { "" };
    let invalid =
        |why: &str| Failure::fatal(format!("Invalid value {name} for {owner}configuration {setting}: {why}"));
    let Some(class) = find_class(plugins, name) else {
        let converters = names(plugins, &|factory| matches!(factory, Factory::Converter { .. }));
        return Err(invalid(&not_found(plugins, &converters, name)));
    };
    match class.factory {
        Factory::Converter { make, roles } if roles.contains(&role) => {
            let settings = Settings::new(class.settings, choice.properties.clone());
            let settings =
                settings.map_err(|problems| refused(&problems).context(format!("{owner}{setting}")))?;
            Ok(FoundConverter { setting, class: class.name, make, settings, role })
        }
        _ if role == Role::Header => Err(invalid("Not a HeaderConverter")),
        _ => Err(invalid("Not a Converter")),
    }
}

impl FoundConverter {
    pub fn make(&self) -> Result<Conversion, Failure> {
        let converter =
            (self.make)(&self.settings, self.role).map_err(|failure| failure.context(self.setting))?;
        let name = match self.role {
            Role::Key => "KEY_CONVERTER",
            Role::Value => "VALUE_CONVERTER",
            Role::Header => "HEADER_CONVERTER",
        };
        Ok(Conversion { converter, stage: Stage { name, class: self.class } })
    }
}

/// A converter with its lookups and retries.
pub struct Conversion {
    converter: Box<dyn Converter>,
    stage: Stage,
}

/// The attempts to convert one value.
#[derive(Default)]
struct Attempts {
    first_failure: Option<Instant>,
    lookups: u32,
    retries: u32,
}

impl Conversion {
    /// Appends the bytes of a value; returns false for null.
    pub async fn encode(
        &mut self,
        topic: &str,
        data: &SchemaAndValue,
        out: &mut Vec<u8>,
        policy: &Policy,
    ) -> Result<bool, Fault> {
        let start = out.len();
        let mut attempts = Attempts::default();
        loop {
            match self.converter.encode(topic, data, out) {
                Ok(has_bytes) => return Ok(has_bytes),
                Err(fault) => {
                    out.truncate(start);
                    self.recover(fault, &mut attempts, policy).await?;
                }
            }
        }
    }

    pub async fn decode(
        &mut self,
        topic: &str,
        bytes: Option<&Bytes>,
        policy: &Policy,
    ) -> Result<SchemaAndValue, Fault> {
        let mut attempts = Attempts::default();
        loop {
            match self.converter.decode(topic, bytes) {
                Ok(data) => return Ok(data),
                Err(fault) => self.recover(fault, &mut attempts, policy).await?,
            }
        }
    }

    /// Prepares the next attempt after a fault: makes the lookup that the converter asks for, or waits as the
    /// policy says. Returns `Ok` if another attempt follows.
    ///
    /// The future is boxed, so that the futures of the usual case stay small.
    fn recover<'a>(
        &'a mut self,
        fault: ConvertFault,
        attempts: &'a mut Attempts,
        policy: &'a Policy,
    ) -> LocalFuture<'a, Result<(), Fault>> {
        Box::pin(async move {
            let first_failure = *attempts.first_failure.get_or_insert_with(Instant::now);
            let failure = match fault {
                ConvertFault::Failed(failure) => failure,
                ConvertFault::MustLookUp if attempts.lookups == LOOKUPS_MAX => {
                    Failure::fatal(format!("the converter still lacks a schema after {LOOKUPS_MAX} lookups"))
                }
                ConvertFault::MustLookUp => match self.converter.look_up().await {
                    Ok(()) => {
                        attempts.lookups += 1;
                        return Ok(());
                    }
                    Err(failure) => failure,
                },
            };
            let earlier_retries = attempts.retries;
            attempts.retries += 1;
            let retried = policy.retry(failure, earlier_retries, first_failure.elapsed()).await;
            retried.map_err(|failure| Fault { stage: self.stage, failure })
        })
    }
}

/// One transform of a task.
struct Step {
    stage: Stage,
    transform: Box<dyn Transform>,
    /// Without a condition, the transform applies to all records.
    condition: Option<Condition>,
}

/// Selects the records that a transform applies to.
struct Condition {
    predicate: Box<dyn Predicate>,
    is_negated: bool,
}

impl Condition {
    fn selects(&mut self, record: &Record) -> Result<bool, Failure> {
        let matches = self.predicate.test(record)?;
        Ok(if self.is_negated { !matches } else { matches })
    }
}

/// The transforms of a task, in their order.
pub struct Transforms(Vec<Step>);

impl Transforms {
    /// `origin` is `None` in a source.
    pub fn apply(&mut self, record: &mut Record, origin: Option<&Origin>) -> Result<Verdict, Fault> {
        for Step { stage, transform, condition } in &mut self.0 {
            let fault = |failure| Fault { stage: *stage, failure };
            if let Some(condition) = condition
                && !condition.selects(record).map_err(fault)?
            {
                continue;
            }
            if transform.apply(record, origin).map_err(fault)? == Verdict::Drop {
                return Ok(Verdict::Drop);
            }
        }
        Ok(Verdict::Keep)
    }
}

/// Everything between a connector and the bytes in Kafka.
pub struct Stages {
    pub key: Conversion,
    pub value: Conversion,
    pub header: Conversion,
    pub transforms: Transforms,
}

impl Stages {
    /// The configuration must be valid.
    pub fn new(config: &ConnectorConfig<'_>, warnings: &Warnings) -> Result<Stages, Failure> {
        let make = |role| -> Result<Conversion, Failure> {
            let mut choice = config.converter(role);
            for &(name, value) in config.plugins.converter_defaults(config.class.name, &config.settings) {
                choice.properties.entry(name.to_owned()).or_insert_with(|| value.to_owned());
            }
            let mut conversion = find_converter(config.plugins, &choice, role)?.make()?;
            conversion.converter.set_warnings(warnings);
            Ok(conversion)
        };
        let mut steps = Vec::new();
        for alias in config.settings.list(&TRANSFORMS) {
            let mut step = make_step(config, alias)?;
            step.transform.set_warnings(warnings);
            steps.push(step);
        }
        let transforms = Transforms(steps);
        Ok(Stages {
            key: make(Role::Key)?,
            value: make(Role::Value)?,
            header: make(Role::Header)?,
            transforms,
        })
    }
}

/// Makes the transform with this alias, and its predicate.
fn make_step(config: &ConnectorConfig<'_>, alias: &str) -> Result<Step, Failure> {
    let unknown =
        || Failure::fatal(format!("the class of the transform {alias} or of its predicate is unknown"));
    let settings = unchecked(config.settings.with_prefix(&format!("transforms.{alias}.")));
    let class = find_class(config.plugins, settings.text(&TYPE)).ok_or_else(unknown)?;
    let Factory::Transform(make_transform) = class.factory else { return Err(unknown()) };

    let mut condition = None;
    if let Some(predicate_alias) = settings.optional(&PREDICATE) {
        let prefix = format!("predicates.{predicate_alias}.");
        let predicate_settings = unchecked(config.settings.with_prefix(&prefix));
        let predicate_class =
            find_class(config.plugins, predicate_settings.text(&TYPE)).ok_or_else(unknown)?;
        let Factory::Predicate(make_predicate) = predicate_class.factory else { return Err(unknown()) };
        let predicate = make_predicate(&predicate_settings)?;
        condition = Some(Condition { predicate, is_negated: settings.flag(&NEGATE) });
    }
    let stage = Stage { name: "TRANSFORMATION", class: class.name };
    Ok(Step { stage, transform: make_transform(&settings)?, condition })
}
