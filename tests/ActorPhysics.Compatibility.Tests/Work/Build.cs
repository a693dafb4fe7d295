using ActorPhysics.Compatibility.Tests.Entities;

namespace ActorPhysics.Compatibility.Tests.Work;

/// <summary>Tells the release that writes a data set from the build that opens it.</summary>
internal static class Build
{
    /// <summary>Notes who has done a piece of work. Whatever the reader has done was pending in the data set.</summary>
    public static string Sign(string work) => Office.IsClosed ? $"writer: {work}" : $"reader: {work}";

    public static void FailInWriter()
    {
        if (Office.IsClosed)
        {
            throw new IOException("this is left to the reader");
        }
    }
}
