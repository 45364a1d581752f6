using System.Net.Security;
using System.Security.Authentication;
using Barnabas.Broker.Config.Security;
using Barnabas.Protocol.Certificates;
using Barnabas.Protocol.OAuth;

namespace Barnabas.Broker.Platform.Sockets;

/// <summary>Fetches small documents over HTTP or from a file. Stateless.</summary>
internal static class WebDocument
{
    /// <summary>
    /// Fetches a document asynchronously. <paramref name="done"/> runs on the thread pool with the bytes, or with null and an error.
    /// Redirects are not followed, because the operator chose the server.
    /// </summary>
    public static void Fetch(WebDocumentRequest documentRequest, Action<byte[]?, string?> done) =>
        Task.Run(async () =>
        {
            var (bytes, error) = await FetchAsync(documentRequest).ConfigureAwait(false);
            done(bytes, error);
        });

    private static async Task<(byte[]? Bytes, string? Error)> FetchAsync(WebDocumentRequest documentRequest)
    {
        var url = documentRequest.Url;
        try
        {
            if (url.IsFile)
            {
                return (await File.ReadAllBytesAsync(url.LocalPath).ConfigureAwait(false), null);
            }

            using var handler = new SocketsHttpHandler { AllowAutoRedirect = false, UseCookies = false };
            if (documentRequest.TrustedCas is { } authorities)
            {
                var anchors = ReadTrustAnchors(authorities);
                handler.SslOptions.CertificateChainPolicy = anchors.CreatePolicy();
                handler.SslOptions.RemoteCertificateValidationCallback = (_, _, chain, errors) =>
                    anchors.Validate(chain, errors) is var remainingErrors && remainingErrors == SslPolicyErrors.None
                        ? true
                        : throw new AuthenticationException($"the server's certificate is rejected by {authorities}: {remainingErrors}");
            }

            var response = await ProviderExchange
                .SendAsync(handler, url, documentRequest.Form, documentRequest.Credentials, documentRequest.TimeoutMs)
                .ConfigureAwait(false);
            return (response.Body, response.Error);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or CertificateStoreException)
        {
            return (null, ProviderExchange.DescribeFailure(url, exception));
        }
    }

    // The file is read each time, because it can be renewed while the broker runs.
    private static TrustAnchors ReadTrustAnchors(TruststoreFile file)
    {
        try
        {
            return new TrustAnchors(CertificateStore.Read(File.ReadAllBytes(file.Path), file.Password, includeKey: false).Certificates);
        }
        catch (CertificateStoreException exception)
        {
            throw new CertificateStoreException($"{file} {exception.Message}", exception);
        }
    }
}
