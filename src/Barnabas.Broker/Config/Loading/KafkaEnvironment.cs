using System.Text;
using Barnabas.Broker.Config.Security;

namespace Barnabas.Broker.Config.Loading;

/// <summary>
/// Maps environment variables to keys as Kafka's container images do: KAFKA_LOG_DIRS is log.dirs, two underscores become an underscore, and
/// three become a hyphen. Stateless.
/// </summary>
internal static class KafkaEnvironment
{
    private const string Prefix = "KAFKA_";

    /// <summary>The prefix that Bitnami's image uses. It is unambiguous, because no Kafka key begins with <c>cfg.</c>.</summary>
    private const string BitnamiPrefix = "KAFKA_CFG_";

    /// <summary>The Java system properties that have a corresponding Barnabas key.</summary>
    private static readonly (string Property, string Key)[] Properties =
    [
        ("java.security.auth.login.config", JaasEntries.FileKey),
        ("org.apache.kafka.sasl.oauthbearer.allowed.urls", NodeTokenConfigReader.AllowedKey),
    ];

    /// <summary>Variables of scripts, images and tools that have the prefix but are not keys.</summary>
    private static readonly string[] NotKeys =
    [
        "KAFKA_HOME",
        "KAFKA_VERSION",
        "KAFKA_DEBUG",
        "KAFKA_CLASSPATH",
        "KAFKA_LOG4J_CONFIG",
        "KAFKA_JMX_PORT",
        "KAFKA_JMX_HOSTNAME",
        "KAFKA_CLUSTER_ID",
        "KAFKA_KRAFT_CLUSTER_ID",
        "KAFKA_MODE",
        "KAFKA_TOOLS_LOG4J_LOGLEVEL",
        "KAFKA_LOG4J_ROOT_LOGLEVEL",
        "KAFKA_LOG4J_LOGGERS",
        "KAFKA_LIBS",
    ];

    /// <summary>Returns the key that a variable corresponds to, or null.</summary>
    public static string? GetKey(string variable, string value)
    {
        if (
            !variable.StartsWith(Prefix, StringComparison.Ordinal)
            || variable.EndsWith("_OPTS", StringComparison.Ordinal)
            || IsKubernetesServiceVariable(variable, value)
            || NotKeys.Contains(variable)
            || ImageSecrets.Contains(variable)
            || BitnamiClientAuth.Contains(variable)
        )
        {
            return null;
        }

        var prefix = IsBitnami(variable) ? BitnamiPrefix : Prefix;
        var key = new StringBuilder(variable.Length);
        for (var i = prefix.Length; i < variable.Length; i++)
        {
            if (variable[i] != '_')
            {
                key.Append(char.ToLowerInvariant(variable[i]));
                continue;
            }

            var run = 1;
            while (run < 3 && i + 1 < variable.Length && variable[i + 1] == '_')
            {
                run++;
                i++;
            }

            key.Append(
                run switch
                {
                    1 => '.',
                    2 => '_',
                    _ => '-',
                }
            );
        }

        return key.Length == 0 ? null : key.ToString();
    }

    /// <summary>Returns the settings that correspond to system properties in KAFKA_OPTS.</summary>
    /// <exception cref="StartupException">KAFKA_OPTS enables revocation checks, which would silently be lost.</exception>
    public static IEnumerable<KeyValuePair<string, string>> JavaOptions(IEnumerable<KeyValuePair<string, string>> environment)
    {
        foreach (var options in environment.Where(variable => variable.Key == "KAFKA_OPTS").Select(variable => variable.Value))
        {
            foreach (var (property, key) in Properties)
            {
                var option = $"-D{property}=";
                var at = options.IndexOf($"-D{property}=", StringComparison.Ordinal);
                if (at >= 0)
                {
                    yield return new(key, options[(at + option.Length)..].TrimStart('=').Split(' ')[0].Trim('"', '\''));
                }
            }

            const string Revocation = "-Dcom.sun.net.ssl.checkRevocation=true";
            if (options.Contains(Revocation, StringComparison.OrdinalIgnoreCase))
            {
                throw new StartupException(
                    $"environment variable KAFKA_OPTS: {Revocation} is not supported, so revoked certificates would "
                        + "be accepted. Remove the option, and deny revoked principals with ACLs"
                );
            }
        }
    }

    /// <summary>Returns whether a variable has Bitnami's prefix.</summary>
    public static bool IsBitnami(string variable) => variable.StartsWith(BitnamiPrefix, StringComparison.Ordinal);

    /// <summary>Returns the ID for a new cluster from the variables that container images use, or null.</summary>
    /// <exception cref="StartupException">CLUSTER_ID is invalid.</exception>
    public static string? NewClusterId(IEnumerable<KeyValuePair<string, string>> environment)
    {
        string? bitnami = null;
        foreach (var (variable, value) in environment)
        {
            var id = value.Trim();
            if (id.Length > 0 && variable == "CLUSTER_ID")
            {
                return IsId(id)
                    ? id
                    : throw new StartupException(
                        $"environment variable CLUSTER_ID: '{id}' is not a valid cluster ID; use letters, digits, hyphens and "
                            + "underscores, or unset it to generate an ID"
                    );
            }

            if (variable is "KAFKA_KRAFT_CLUSTER_ID" or "KAFKA_CLUSTER_ID" && id.Length > 0 && IsId(id))
            {
                bitnami = id;
            }
        }

        return bitnami;
    }

    /// <summary>
    /// Validates a cluster ID. Kafka accepts any text, but spaces and backslashes would not survive a round trip through meta.properties.
    /// </summary>
    private static bool IsId(string text) => !text.AsSpan().ContainsAnyExceptInRange('!', '~') && !text.Contains('\\');

    /// <summary>
    /// Returns true for a variable that Kubernetes injects for a service. A service named <c>kafka-ui</c> yields KAFKA_UI_SERVICE_HOST,
    /// KAFKA_UI_SERVICE_PORT_HTTP, KAFKA_UI_PORT=tcp://10.0.0.2:8080, KAFKA_UI_PORT_8080_TCP_ADDR and others.
    /// </summary>
    private static bool IsKubernetesServiceVariable(string variable, string value)
    {
        if (
            variable.EndsWith("_SERVICE_HOST", StringComparison.Ordinal)
            || variable.EndsWith("_SERVICE_PORT", StringComparison.Ordinal)
            || variable.Contains("_SERVICE_PORT_", StringComparison.Ordinal)
        )
        {
            return true;
        }

        if (variable.EndsWith("_PORT", StringComparison.Ordinal))
        {
            return value.Contains("://", StringComparison.Ordinal);
        }

        var port = variable.LastIndexOf("_PORT_", StringComparison.Ordinal);
        var suffix = port < 0 ? default : variable.AsSpan(port + "_PORT_".Length);
        var digits = suffix.IndexOfAnyExceptInRange('0', '9');
        suffix = digits < 1 ? default : suffix[digits..];
        return suffix.StartsWith("_TCP") || suffix.StartsWith("_UDP") || suffix.StartsWith("_SCTP");
    }
}
