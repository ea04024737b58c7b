//! Quotas of users, clients and ips: `--describe` and `--alter`.

use klamm_base::ErrorCode;
use klamm_client_core::Cluster;
use klamm_client_core::admin::quotas::{self, DescribedQuotas, EntityData, NameFilter, OpData};
use klamm_java::{JavaDouble, hash_order_from};
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::exception::{self, Exception};
use klamm_wire::describe_client_quotas::ValueData;

use super::changes::Changes;
use super::entity::Entity;
use super::of_future;
use super::options::Target;

/// Kafka: `QuotaConfig.userAndClientQuotaConfigs`.
pub const OF_CLIENTS: [&str; 4] =
    ["producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate"];
/// Kafka: `QuotaConfig.ipConfigs`.
pub const OF_IPS: [&str; 1] = ["connection_creation_rate"];

/// One line for each owner of quotas that the target means.
pub async fn describe(cluster: &Cluster, target: &Target, env: &mut Environment<'_>) -> Result<(), Exit> {
    for entry in entries(cluster, target).await? {
        let owner = |entity: Entity| {
            let (wire, shown) = entity.quota_names()?;
            let owner = entry.entity.iter().find(|owner| owner.entity_type == wire)?;
            Some(match owner.entity_name.as_deref() {
                None | Some("") => format!("the default {shown}"),
                Some(name) => format!("{shown} '{name}'"),
            })
        };
        let owners: Vec<String> =
            [Entity::Users, Entity::Clients, Entity::Ips].into_iter().filter_map(owner).collect();
        writeln!(env.out, "Quota configs for {} are {}", owners.join(", "), values(&entry.values))?;
    }
    Ok(())
}

/// Formats the values in the order of Kafka's map.
fn values(values: &[ValueData]) -> String {
    let mut names: Vec<&str> = values.iter().map(|value| value.key.as_str()).collect();
    let capacity = names.len();
    hash_order_from(&mut names, capacity);
    let text = |name: &str| {
        let value = values.iter().find(|value| value.key == name).map_or(0.0, |value| value.value);
        format!("{name}={}", JavaDouble(value))
    };
    names.into_iter().map(text).collect::<Vec<String>>().join(", ")
}

async fn entries(cluster: &Cluster, target: &Target) -> Result<Vec<DescribedQuotas>, Exit> {
    if target.names.len() > target.types.len() {
        return Err(Exception::illegal_argument("More entity names specified than entity types").into());
    }
    let filter = |(at, entity): (usize, &Entity)| {
        let name = match target.names.get(at).map(String::as_str) {
            None => NameFilter::Any,
            Some("") => NameFilter::Default,
            Some(name) => NameFilter::Exactly(name),
        };
        (entity.quota_names().map_or("", |(wire, _)| wire), name)
    };
    let filters: Vec<_> = target.types.iter().enumerate().map(filter).collect();
    let described = quotas::describe_quotas(cluster, &filters).await;
    described.map_err(|fault| of_future(fault, "describeClientQuotas"))
}

/// Sets and removes quotas of one owner.
pub async fn alter(cluster: &Cluster, target: &Target, changes: &Changes) -> Result<(), Exit> {
    if target.types.len() != target.names.len() {
        let text = "Exactly one entity name must be specified for every entity type";
        return Err(Exception::illegal_argument(text).into());
    }
    let old = entries(cluster, target).await?.into_iter().next().map_or(Vec::new(), |entry| entry.values);
    let missing = changes.delete.iter().filter(|name| !old.iter().any(|value| value.key == **name));
    let missing: Vec<&str> = missing.map(String::as_str).collect();
    if !missing.is_empty() {
        let text = format!("Invalid config(s): {}", missing.join(","));
        return Err(Exception::new(exception::class(ErrorCode::InvalidConfig), text).into());
    }
    let owner = target.types.iter().zip(&target.names).map(|(entity, name)| EntityData {
        entity_type: entity.quota_names().map_or("", |(wire, _)| wire).to_owned(),
        entity_name: (!name.is_empty()).then(|| name.clone()),
    });
    let set = changes.add.iter().map(|(key, value)| {
        let value: f64 = value.trim().parse().map_err(|_| {
            Exception::illegal_argument(format!("Cannot parse quota configuration value for {key}: {value}"))
        })?;
        Ok(OpData { key: key.clone(), value, remove: false })
    });
    let unset = changes.delete.iter().map(|key| Ok(OpData { key: key.clone(), value: 0.0, remove: true }));
    let ops = set.chain(unset).collect::<Result<Vec<OpData>, Exception>>()?;
    let altered = quotas::alter_quotas(cluster, owner.collect(), ops, false).await;
    altered.map_err(|fault| of_future(fault, "alterClientQuotas"))?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_javas_doubles() {
        let value = |key: &str, value| ValueData { key: key.to_owned(), value };
        assert_eq!(values(&[value("request_percentage", 50.0)]), "request_percentage=50.0");
        assert_eq!(values(&[value("producer_byte_rate", 1e7)]), "producer_byte_rate=1.0E7");
        assert_eq!(values(&[]), "");
    }
}
