using Barnabas.Cluster.Metadata;

namespace Barnabas.Cluster.Controller;

/// <summary>
/// The metadata after the accepted parts of one request, for rules that relate several topics. The image is built only when a rule reads
/// it. Owned by the metadata loop.
/// </summary>
internal sealed class RequestImage(MetadataImage image)
{
    private readonly List<MetadataRecord> _unapplied = [];
    private MetadataImage _image = image;

    /// <summary>The image with all accepted records.</summary>
    public MetadataImage Current
    {
        get
        {
            if (_unapplied.Count > 0)
            {
                var builder = new ImageBuilder();
                builder.ResetTo(_image);
                _unapplied.ForEach(builder.Apply);
                _unapplied.Clear();
                _image = builder.Build(_image.EndOffset, _image.Epoch, _image.TimestampMs);
            }

            return _image;
        }
    }

    /// <summary>Adds the records of a part that passed validation. A validate-only request adds them too.</summary>
    public void Accept(ReadOnlySpan<MetadataRecord> records) => _unapplied.AddRange(records);
}
