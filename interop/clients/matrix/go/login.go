package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"net/http"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// The security settings of the file that the argument `config` names.
type login map[string]string

func readLogin(options map[string]string) login {
	settings := login{}
	if path, given := options["config"]; given {
		check(json.Unmarshal(must(os.ReadFile(path)), &settings))
	}
	return settings
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// Nil for a connection without TLS.
func (l login) tls() *tls.Config {
	if l["ssl.ca.location"] == "" {
		return nil
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(l["ssl.ca.location"])))
	if key := l["ssl.key.location"]; key != "" {
		config.Certificates = []tls.Certificate{must(tls.LoadX509KeyPair(l["ssl.certificate.location"], key))}
	}
	return config
}

// From the token endpoint, for the client's credentials.
func (l login) token() (string, error) {
	body := strings.NewReader("grant_type=client_credentials")
	request := must(http.NewRequest("POST", l["sasl.oauthbearer.token.endpoint.url"], body))
	request.SetBasicAuth(l["sasl.oauthbearer.client.id"], l["sasl.oauthbearer.client.secret"])
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	var issued struct {
		Token string `json:"access_token"`
	}
	err = json.NewDecoder(answer.Body).Decode(&issued)
	return issued.Token, err
}

func (l login) franzGo() (settings []kgo.Opt) {
	if config := l.tls(); config != nil {
		settings = append(settings, kgo.DialTLSConfig(config))
	}
	user := scram.Auth{User: l["sasl.username"], Pass: l["sasl.password"], IsToken: l["tokenauth"] == "true"}
	switch l["sasl.mechanism"] {
	case "PLAIN":
		return append(settings, kgo.SASL(plain.Auth{User: user.User, Pass: user.Pass}.AsMechanism()))
	case "SCRAM-SHA-256":
		return append(settings, kgo.SASL(user.AsSha256Mechanism()))
	case "SCRAM-SHA-512":
		return append(settings, kgo.SASL(user.AsSha512Mechanism()))
	case "OAUTHBEARER":
		return append(settings, kgo.SASL(oauth.Oauth(func(context.Context) (oauth.Auth, error) {
			token, err := l.token()
			return oauth.Auth{Token: token}, err
		})))
	}
	return settings
}

func connect(options map[string]string) error {
	connection, err := client(options)
	if err != nil {
		return err
	}
	defer connection.Close()
	return connection.Ping(context.Background())
}
