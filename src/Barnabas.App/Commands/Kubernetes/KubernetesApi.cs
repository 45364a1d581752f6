using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Barnabas.App.Commands.Kubernetes;

/// <summary>Reads and writes objects in the namespace of this pod, as its service account. Owned by one command.</summary>
internal sealed class KubernetesApi : IDisposable
{
    private const string AccountFolder = "/var/run/secrets/kubernetes.io/serviceaccount";

    private readonly HttpClient _http;
    private readonly string _namespace;
    private readonly CancellationToken _cancellationToken;

    /// <exception cref="IOException">The process is not in a pod with a service account token.</exception>
    public KubernetesApi(CancellationToken cancellationToken)
    {
        if (
            Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_HOST") is not { Length: > 0 } host
            || !ushort.TryParse(Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_PORT"), out var port)
            || !Directory.Exists(AccountFolder)
        )
        {
            throw new IOException("this command runs only in a Kubernetes pod that has a service account token");
        }

        var trust = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        trust.CustomTrustStore.ImportFromPem(Read("ca.crt"));
        _namespace = Read("namespace");
        _cancellationToken = cancellationToken;
        _http = new(new SocketsHttpHandler { UseProxy = false, SslOptions = { CertificateChainPolicy = trust } })
        {
            BaseAddress = new UriBuilder(Uri.UriSchemeHttps, host, port).Uri,
            DefaultRequestHeaders = { Authorization = new("Bearer", Read("token")) },
        };

        static string Read(string file) => File.ReadAllText(Path.Join(AccountFolder, file)).Trim();
    }

    private string Secrets => $"api/v1/namespaces/{_namespace}/secrets";

    /// <summary>
    /// Returns whether a StatefulSet exists and has a ready pod. A tool that ignores hooks creates it before the Secrets of its pods.
    /// </summary>
    public static bool HasReadyPod(JsonNode? statefulSet) => (int?)statefulSet?["status"]?["readyReplicas"] > 0;

    /// <summary>Returns a StatefulSet, or null if it does not exist.</summary>
    public Task<JsonNode?> FindStatefulSetAsync(string name) =>
        SendAsync(HttpMethod.Get, $"apis/apps/v1/namespaces/{_namespace}/statefulsets/{Uri.EscapeDataString(name)}");

    /// <summary>Returns the names of the PersistentVolumeClaims that a label selector matches.</summary>
    public async Task<List<string>> ListClaimsAsync(string selector)
    {
        var path = $"api/v1/namespaces/{_namespace}/persistentvolumeclaims?labelSelector={Uri.EscapeDataString(selector)}";
        var list = await SendAsync(HttpMethod.Get, path).ConfigureAwait(false);
        return [.. list!["items"]!.AsArray().Select(claim => (string)claim!["metadata"]!["name"]!)];
    }

    /// <summary>Returns a Secret, which may not exist yet.</summary>
    /// <param name="name">The name of the Secret.</param>
    /// <param name="statefulSet">A StatefulSet whose running pods would reject pods with a new Secret, or null.</param>
    /// <exception cref="InvalidDataException">A pod of that StatefulSet is ready, but the Secret does not exist.</exception>
    public async Task<Secret> GetSecretAsync(string name, string? statefulSet = null)
    {
        var stored = await SendAsync(HttpMethod.Get, $"{Secrets}/{Uri.EscapeDataString(name)}").ConfigureAwait(false);
        if (stored is null && statefulSet is not null && HasReadyPod(await FindStatefulSetAsync(statefulSet).ConfigureAwait(false)))
        {
            throw new InvalidDataException(
                $"the Secret {name} is missing, and the running nodes would not accept a new one; "
                    + "restore it from /etc/barnabas in a pod, or uninstall and install the release"
            );
        }

        return new(name, stored);
    }

    /// <summary>Creates or updates a Secret. That fails if another client has done so since it was read.</summary>
    public Task SaveAsync(Secret secret) =>
        secret.Exists
            ? SendAsync(HttpMethod.Put, $"{Secrets}/{Uri.EscapeDataString(secret.Name)}", secret.Json)
            : SendAsync(HttpMethod.Post, Secrets, secret.Json);

    /// <inheritdoc/>
    public void Dispose() => _http.Dispose();

    private async Task<JsonNode?> SendAsync(HttpMethod method, string path, JsonNode? body = null)
    {
        using var request = new HttpRequestMessage(method, path);
        request.Content = body is null ? null : new StringContent(body.ToJsonString(), Encoding.UTF8, "application/json");
        try
        {
            using var response = await _http.SendAsync(request, _cancellationToken).ConfigureAwait(false);
            var result = JsonNode.Parse(await response.Content.ReadAsStringAsync(_cancellationToken).ConfigureAwait(false));
            return response switch
            {
                { IsSuccessStatusCode: true } => result,
                { StatusCode: HttpStatusCode.NotFound } when method == HttpMethod.Get => null,
                _ => throw new IOException($"Kubernetes rejected {method} {path}: {result?["message"]}"),
            };
        }
        catch (Exception error) when (error is HttpRequestException or JsonException or { InnerException: TimeoutException })
        {
            throw new IOException($"{method} {_http.BaseAddress}{path} failed: {error.GetBaseException().Message}", error);
        }
    }
}
