//go:build functional

// Replaces the TestMain of sarama's functional tests: they get running brokers instead of containers behind Toxiproxy.
// The variable BROKERS has the addresses.
package sarama

import (
	"context"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/IBM/sarama/internal/toxiproxy"
)

func TestMain(m *testing.M) {
	// Each test resets the proxies before it begins. There are none, so the request only has to succeed.
	resets := httptest.NewServer(http.HandlerFunc(func(response http.ResponseWriter, _ *http.Request) {
		response.WriteHeader(http.StatusNoContent)
	}))
	defer resets.Close()
	FunctionalTestEnv = &testEnvironment{
		ToxiproxyClient:  toxiproxy.NewClient(resets.URL),
		KafkaBrokerAddrs: strings.Split(os.Getenv("BROKERS"), ","),
		KafkaVersion:     os.Getenv("KAFKA_VERSION"),
	}
	if err := prepareTestTopics(context.Background(), FunctionalTestEnv); err != nil {
		log.Fatal(err)
	}
	m.Run()
}
