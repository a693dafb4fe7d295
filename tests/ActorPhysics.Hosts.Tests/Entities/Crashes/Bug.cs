namespace ActorPhysics.Hosts.Tests.Entities.Crashes;

public enum Harm
{
    None,
    Overflow,
    Exit,
    ThrowOnOwnThread,
    Block,
    Await,
}

/// <summary>Does the harm that a file names, so that a test can mend it without another build.</summary>
internal static class Bug
{
    public const string Begun = "the work has begun";

    /// <summary>Null in the tests' own process.</summary>
    public static string? HarmFile { get; set; }

    private static Harm Harm => HarmFile is null ? Harm.None : Enum.Parse<Harm>(File.ReadAllText(HarmFile));

    public static async Task<int> MeetLaterAsync()
    {
        await Task.Yield();
        int result = Meet();
        return Harm is Harm.Await or Harm.ThrowOnOwnThread ? await new TaskCompletionSource<int>().Task : result;
    }

    public static int Meet()
    {
        Console.WriteLine(Begun);
        switch (Harm)
        {
            case Harm.Overflow:
                return Descend();
            case Harm.Exit:
                Environment.Exit(3);
                break;
            case Harm.ThrowOnOwnThread:
                new Thread(() => throw new InvalidOperationException("Nobody catches this.")).Start();
                break;
            case Harm.Block:
                return new TaskCompletionSource<int>().Task.Result;
        }

        return 1;
    }

    /// <summary>Its large frames keep the printed trace short.</summary>
    private static int Descend()
    {
        Span<int> frame = stackalloc int[100];
        return Descend() + frame[0];
    }
}
