//! What begins without a request: runs of the automatic modes, and the replacement and removal of brokers that are down.
//!
//! Times count from when this executor has first seen a state, so they begin again with a new controller.

use std::collections::BTreeMap;

use klamm_base::Mono;
use klamm_settings::{BalanceMode, BalanceSettings};

use super::Step;
use crate::{BrokerLoad, BrokerState, Cluster, Goal, Leaving, plan};

/// Time for which all brokers must be up before a run starts by itself, and between two checks of the balance.
const SETTLE_MS: i64 = 300_000;
/// Time for which an emptied broker must be down before it is unregistered. A restart usually takes less.
const UNREGISTER_AFTER_MS: i64 = 60_000;
/// Minimum change of a broker's bytes that starts a run. Sizes change by a segment whenever one is deleted.
const BYTES_MIN: u64 = 1 << 30;

#[derive(Clone, Debug, Default)]
pub(super) struct Triggers {
    /// For each broker, whether it is active, and since when that is so.
    since: BTreeMap<i32, (bool, Mono)>,
    next_check: Mono,
}

impl Triggers {
    /// Notes the states of the brokers, and returns those that have to be emptied.
    pub fn observe(
        &mut self,
        cluster: &Cluster,
        settings: &BalanceSettings,
        step: &mut Step,
        now: Mono,
    ) -> BTreeMap<i32, Leaving> {
        let before = std::mem::take(&mut self.since);
        let mut leaving = BTreeMap::new();
        for broker in &cluster.brokers {
            let same = before.get(&broker.id).filter(|(is_active, _)| *is_active == broker.is_active());
            self.since.insert(broker.id, same.copied().unwrap_or((broker.is_active(), now)));
            let down_ms = self.down_ms(broker.id, now).filter(|_| broker.state != BrokerState::Stopping);
            if let Some(&how) = step.state.decommission.get(&broker.id) {
                leaving.insert(broker.id, how);
                if down_ms >= Some(UNREGISTER_AFTER_MS) && cluster.replicas_on(broker.id) == 0 {
                    step.unregister.push(broker.id);
                }
            } else if settings.replace_after_ms.is_some_and(|limit| down_ms >= Some(limit)) {
                leaving.insert(broker.id, Leaving::KeepingRacks);
            }
        }
        let is_present = |id: &i32| cluster.broker(*id).is_some() && !step.unregister.contains(id);
        step.state.decommission.retain(|id, _| is_present(id));
        step.state.known_brokers.retain(|id| settings.mode != BalanceMode::Manual && is_present(id));
        if settings.mode != BalanceMode::Manual && step.state.known_brokers.is_empty() {
            step.state
                .known_brokers
                .extend(cluster.brokers.iter().map(|broker| broker.id).filter(is_present));
        }
        leaving
    }

    /// `None` if the broker is active.
    pub fn down_ms(&self, broker: i32, now: Mono) -> Option<i64> {
        self.since.get(&broker).filter(|(is_active, _)| !is_active).map(|(_, since)| now.ms_since(*since))
    }

    /// Whether the mode starts a run now.
    pub fn is_due(
        &mut self,
        cluster: &Cluster,
        settings: &BalanceSettings,
        goal: &Goal,
        step: &mut Step,
        now: Mono,
    ) -> bool {
        let active = || self.since.iter().filter(|(_, (is_active, _))| *is_active);
        if settings.mode == BalanceMode::Manual
            || active().any(|(_, (_, since))| now.ms_since(*since) < SETTLE_MS)
        {
            return false;
        }
        let known = step.state.known_brokers.len();
        step.state.known_brokers.extend(active().map(|(id, _)| *id));
        if step.state.known_brokers.len() > known {
            return true;
        } else if settings.mode != BalanceMode::Continuous || now < self.next_check {
            return false;
        }
        self.next_check = now.plus_ms(SETTLE_MS);
        let planned = plan(cluster, settings, &Goal { balances: true, ..goal.clone() });
        planned.has_repairs
            || planned.brokers.iter().any(|load| is_beyond_tolerance(load, settings.tolerance_percent))
            || cluster.brokers.iter().any(|broker| broker.directory_moves > 0)
    }
}

fn is_beyond_tolerance(BrokerLoad { before, after, .. }: &BrokerLoad, percent: i64) -> bool {
    let differs = |before: i64, after: i64, least: u64| {
        before.abs_diff(after) >= least
            && (before - after).abs() as f64 > after as f64 * percent as f64 / 100.0
    };
    differs(before.replicas as i64, after.replicas as i64, 1)
        || differs(before.leaders as i64, after.leaders as i64, 1)
        || differs(before.bytes, after.bytes, BYTES_MIN)
}
