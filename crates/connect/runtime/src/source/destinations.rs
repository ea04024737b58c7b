//! Creates and reports the topics that a source writes to.

use std::collections::BTreeSet;
use std::sync::Arc;

use klamm_client_core::Cluster;
use klamm_connect_api::Failure;

use crate::config::clients::Client;
use crate::config::connector::ConnectorConfig;
use crate::config::refused;
use crate::config::topic_creation::TopicCreation;
use crate::config::worker_table::TOPIC_CREATION;
use crate::event::TaskId;
use crate::instance::Instance;
use crate::setup::Setup;
use crate::topics::admin::create_if_missing;

/// The topics of one task.
pub struct Destinations {
    /// The instance to which topics are reported; `None` if they are not tracked.
    tracker: Option<Arc<Instance>>,
    /// The settings of new topics, and the client that creates them; `None` if the task creates none.
    creation: Option<(TopicCreation, Cluster)>,
    /// The topics that are known to exist.
    existing: BTreeSet<Arc<str>>,
}

impl Destinations {
    pub fn new(setup: &Setup, config: &ConnectorConfig<'_>, id: &TaskId) -> Result<Destinations, Failure> {
        let mut creation = None;
        if config.worker.settings.flag(&TOPIC_CREATION) {
            let groups = TopicCreation::new(&config.settings).map_err(|problems| refused(&problems))?;
            if let Some(groups) = groups {
                let admin = config.client(Client::Admin, &format!("connector-adminclient-{id}"))?.admin()?;
                creation = Some((groups, admin));
            }
        }
        let tracker = setup.tracks_topics().then(|| setup.instance.clone());
        Ok(Destinations { tracker, creation, existing: BTreeSet::default() })
    }

    /// Creates a topic if necessary, and reports it. Call it before records are sent to the topic.
    pub async fn prepare(&mut self, topic: &Arc<str>) -> Result<(), Failure> {
        if let Some((groups, cluster)) = &self.creation
            && !self.existing.contains(topic)
        {
            let new_topic = groups.topic(topic)?;
            Box::pin(create_if_missing(cluster, &new_topic)).await?;
            self.existing.insert(topic.clone());
        }
        if let Some(tracker) = &self.tracker {
            tracker.report_topic(topic);
        }
        Ok(())
    }
}
