namespace ActorPhysics.Wire.Machines;

/// <summary>The limits of the built-in <c>stream</c> machine.</summary>
internal static class StreamLimits
{
    /// <summary>Of a stream's name, a consumer's name, a tag and a blob's key, in UTF-8.</summary>
    public const int MaxNameBytes = 1024;

    /// <summary>Of the events of one append: their data, their tags, and a few bytes for each.</summary>
    public const int MaxAppendBytes = 2 * 1024 * 1024;

    /// <summary>The events of one append and their tags, counted together.</summary>
    public const int MaxAppendItems = 65_536;

    public const int MaxBlobBytes = 1024 * 1024;

    public const long MaxSequence = long.MaxValue - 1;

    public const int MaxPageEvents = 1000;

    /// <summary>A page is larger only if it has a single event. It fits the default frame of Akka.Remote.</summary>
    public const int MaxPageBytes = 96 * 1024;
}
