//! Lets the partitions of a topic share its settings.

use std::sync::Arc;

use klamm_metadata::MetadataImage;
use klamm_node_host::Common;
use klamm_settings::TopicConfig;

/// The settings of topics as of one image, for a caller that handles the partitions of a topic one after the other.
pub struct TopicConfigs<'a> {
    common: &'a Common,
    image: &'a MetadataImage,
    last: Option<(Arc<str>, Arc<TopicConfig>)>,
}

impl<'a> TopicConfigs<'a> {
    pub fn new(common: &'a Common, image: &'a MetadataImage) -> TopicConfigs<'a> {
        TopicConfigs { common, image, last: None }
    }

    pub fn of(&mut self, topic: &Arc<str>) -> Arc<TopicConfig> {
        self.last.take_if(|(last, _)| last != topic);
        let parse = || (topic.clone(), self.common.topic_config(self.image, topic));
        self.last.get_or_insert_with(parse).1.clone()
    }
}
