//! Sets and removes the quotas of one entity.

use std::collections::BTreeMap;

use klamm_client_core::Cluster;
use klamm_client_core::admin::acls::Operation;
use klamm_client_core::admin::quotas::{self, EntityData, OpData};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::entity::QuotaEntity;
use super::list::of_entity;
use super::units::{Quota, QuotaAmount, QuotaKey};
use crate::access::rights::needing;
use crate::access::visible;
use crate::{Change, CommandLine, Fault, LocalBoxFuture, Mode, Result};

#[derive(Clone, Debug, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AlterQuotas {
    pub entity: QuotaEntity,
    #[serde(default)]
    pub set: BTreeMap<QuotaKey, QuotaAmount>,
    /// The quotas to remove. Those that are in neither field stay.
    #[serde(default)]
    pub unset: Vec<QuotaKey>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct AlteredQuotas {
    pub entity: QuotaEntity,
    /// Only the quotas whose value changes.
    pub changes: Vec<AlteredQuota>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct AlteredQuota {
    pub key: QuotaKey,
    pub before: Option<Quota>,
    pub after: Option<Quota>,
}

type Wanted = BTreeMap<QuotaKey, Option<Quota>>;

impl Change for AlterQuotas {
    type Outcome = AlteredQuotas;

    fn command(&self) -> CommandLine {
        if self.set.is_empty() {
            return self.unset.iter().fold(self.entity.command("quota unset"), CommandLine::operand);
        }
        let line = self.entity.command("quota set");
        self.set
            .iter()
            .fold(line, |line, (key, amount)| line.option(key.option(), [amount]))
            .option("unset", &self.unset)
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<AlteredQuotas>> {
        Box::pin(async move {
            self.entity.validate()?;
            if !self.set.is_empty() && self.entity.user.as_ref().is_some_and(|user| user.starts_with("User:"))
            {
                return Err(Fault::invalid("a quota names a user, not a principal")
                    .with_remedy("Give the name without User:."));
            }
            let wanted = self.wanted()?;
            self.send(cluster, &wanted, Mode::DryRun).await?;
            let changes = self.differences(cluster, &wanted).await?;
            if self.set.is_empty() && changes.is_empty() {
                return Err(Fault::not_found(format!("{} has no such quota", self.entity)));
            }
            if !mode.is_dry_run() {
                self.send(cluster, &wanted, mode).await?;
                visible::until(async || Ok(self.differences(cluster, &wanted).await?.is_empty())).await;
            }
            Ok(AlteredQuotas { entity: self.entity.clone(), changes })
        })
    }
}

impl AlterQuotas {
    fn wanted(&self) -> Result<Wanted> {
        let mut wanted: Wanted = self.unset.iter().map(|key| (*key, None)).collect();
        for (key, amount) in &self.set {
            if wanted.insert(*key, Some(key.read(amount)?)).is_some() {
                return Err(Fault::invalid(format!("{key} is both set and removed")));
            }
        }
        if let Some(key) = wanted.keys().find(|key| !self.entity.can_have(**key)) {
            let fault = Fault::invalid(format!("{} cannot have {key}", self.entity));
            return Err(fault.with_remedy(
                "connection_creation_rate is for addresses, the others for users and client ids.",
            ));
        }
        if wanted.is_empty() { Err(Fault::invalid("no quota is given")) } else { Ok(wanted) }
    }

    async fn differences(&self, cluster: &Cluster, wanted: &Wanted) -> Result<Vec<AlteredQuota>> {
        let mut present = of_entity(cluster, &self.entity).await?;
        let all = wanted.iter().map(|(key, after)| AlteredQuota {
            key: *key,
            before: present.remove(key),
            after: after.clone(),
        });
        Ok(all.filter(|quota| quota.before != quota.after).collect())
    }

    async fn send(&self, cluster: &Cluster, wanted: &Wanted, mode: Mode) -> Result<()> {
        let entity = self
            .entity
            .parts()
            .map(|(kind, name)| EntityData { entity_type: kind.into(), entity_name: name.map(Into::into) });
        let steps = wanted.iter().map(|(key, quota)| OpData {
            key: key.to_string(),
            value: quota.as_ref().map_or(0.0, |quota| quota.value),
            remove: quota.is_none(),
        });
        let sent = quotas::alter_quotas(cluster, entity.collect(), steps.collect(), mode.is_dry_run()).await;
        sent.map_err(needing(Operation::AlterConfigs, "cannot change the quotas"))
    }
}
