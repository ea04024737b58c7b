//! Creates and reports the topics that a source writes to.

use std::sync::Arc;

use klamm_base::SortedSet;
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

pub struct Destinations {
    /// `None` if topics are not tracked.
    tracker: Option<Arc<Instance>>,
    creation: Option<(TopicCreation, Cluster)>,
    existing: SortedSet<Arc<str>>,
}

impl Destinations {
    pub fn new(setup: &Setup, config: &ConnectorConfig<'_>, id: &TaskId) -> Result<Destinations, Failure> {
        let mut creation = None;
        if config.worker.settings.flag(&TOPIC_CREATION)
            && let Some(groups) =
                TopicCreation::new(&config.settings).map_err(|problems| refused(&problems))?
        {
            creation = Some((
                groups,
                config.client(Client::Admin, &format!("connector-adminclient-{id}"))?.admin()?,
            ));
        }
        let tracker = setup.tracks_topics().then(|| setup.instance.clone());
        Ok(Destinations { tracker, creation, existing: SortedSet::default() })
    }

    /// Is called before records are sent to a topic.
    pub async fn prepare(&mut self, topic: &Arc<str>) -> Result<(), Failure> {
        if let Some((groups, cluster)) = &self.creation
            && !self.existing.contains(topic)
        {
            Box::pin(create_if_missing(cluster, &groups.topic(topic)?)).await?;
            self.existing.insert(topic.clone());
        }
        if let Some(tracker) = &self.tracker {
            tracker.report_topic(topic);
        }
        Ok(())
    }
}
