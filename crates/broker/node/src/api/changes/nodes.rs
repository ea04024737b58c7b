//! Changes of the features and the nodes of the cluster.

use klamm_audit::{Activity, Resource};
use klamm_node_host::api::Description;
use klamm_wire::{
    AddRaftVoterRequest, RemoveRaftVoterRequest, UnregisterBrokerRequest, UnregisterControllerRequest,
    UpdateFeaturesRequest,
};

use super::listed;

fn node(id: i32) -> Resource {
    Resource::new("node", id.to_string())
}

pub static UPDATE_FEATURES: Description<UpdateFeaturesRequest> = Description {
    activity: Activity::Update,
    resources: |request, _, _, resources| {
        for update in request.feature_updates.iter().filter(|_| !request.validate_only) {
            resources
                .add(Resource::new("feature", &update.feature).with("level", update.max_version_level))?;
        }
        Ok(())
    },
    results: |response, resources| {
        for result in &response.results {
            resources.result(&result.feature, 0, result.error_code);
        }
        resources.other_results(response.error_code);
    },
};

pub static UNREGISTER_BROKER: Description<UnregisterBrokerRequest> = Description {
    activity: Activity::Delete,
    resources: |request, _, _, resources| resources.add(node(request.broker_id)),
    results: |response, resources| resources.other_results(response.error_code),
};

pub static UNREGISTER_CONTROLLER: Description<UnregisterControllerRequest> = Description {
    activity: Activity::Delete,
    resources: |request, _, _, resources| resources.add(node(request.controller_id)),
    results: |response, resources| resources.other_results(response.error_code),
};

pub static ADD_VOTER: Description<AddRaftVoterRequest> = Description {
    activity: Activity::Create,
    resources: |request, _, _, resources| {
        let listeners =
            listed(request.listeners.iter().map(|it| format!("{}://{}:{}", it.name, it.host, it.port)));
        let voter = node(request.voter_id).with("directory_id", request.voter_directory_id.to_string());
        resources.add(voter.with("listeners", listeners))?;
        Ok(())
    },
    results: |response, resources| resources.other_results(response.error_code),
};

pub static REMOVE_VOTER: Description<RemoveRaftVoterRequest> = Description {
    activity: Activity::Delete,
    resources: |request, _, _, resources| {
        resources.add(node(request.voter_id).with("directory_id", request.voter_directory_id.to_string()))?;
        Ok(())
    },
    results: |response, resources| resources.other_results(response.error_code),
};
