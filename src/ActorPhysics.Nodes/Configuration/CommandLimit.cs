using ActorPhysics.Hosting.Configuration;

namespace ActorPhysics.Nodes.Configuration;

/// <summary>The default of <c>limits.max-command-bytes</c>, which depends on the size of journal segments.</summary>
internal static class CommandLimit
{
    /// <summary>As in the reference file: room for a compare-and-set of two values of 1 MiB.</summary>
    private const int DefaultBytes = 2112 * 1024;

    private const int LowestDefaultBytes = 1024 * 1024;

    /// <summary>Lowers the default to what a segment can hold, so that small segments need no further setting.</summary>
    public static NodeOptions FitDefault(NodeOptions options)
    {
        long room = (options.Journal.SegmentBytes / 2) - NodeOptionsValidator.OverheadBytes;
        return options.Limits.MaxCommandBytes == DefaultBytes && room < DefaultBytes
            ? options with { Limits = options.Limits with { MaxCommandBytes = (int)Math.Max(room, LowestDefaultBytes) } }
            : options;
    }
}
