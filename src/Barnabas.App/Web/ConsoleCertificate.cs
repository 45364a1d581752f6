using System.Net.Security;
using Barnabas.Client.Options;
using Barnabas.Protocol.Certificates;

namespace Barnabas.App.Web;

/// <summary>Reads the HTTPS certificate of <c>barnabas console</c>. Stateless.</summary>
internal static class ConsoleCertificate
{
    /// <summary>Returns the certificate from the files of <c>--tls</c> and <c>--tls-key</c>, or null without HTTPS.</summary>
    public static ReloadedFiles<SslStreamCertificateContext>? Open(string? file, string? keyFile, Action<string> warn)
    {
        if (file is null)
        {
            return keyFile is null ? null : throw new ArgumentException("--tls-key needs the certificate; add --tls FILE");
        }

        return new([file, keyFile], Load, warn);

        SslStreamCertificateContext Load(byte[][] contents)
        {
            var subject = $"--tls {file}";
            try
            {
                var store = CertificateStore.Read(contents[0], password: null);
                if (keyFile is not null)
                {
                    subject = $"--tls-key {keyFile}";
                    store = store.WithKey(contents[1], password: null);
                }

                return store.Key is null
                    ? throw new ArgumentException($"{subject} has no private key; add --tls-key FILE")
                    : TlsSettings.CreateContext(store, file);
            }
            catch (CertificateStoreException error)
            {
                throw new ArgumentException($"{subject} {error.Message}", error);
            }
        }
    }
}
