namespace ActorPhysics.Entities.Crashes;

/// <summary>The evidence against all work of one scope.</summary>
/// <param name="Work">An example from the scope.</param>
internal sealed record Charge(Work Work, Scope Scope, int Points)
{
    /// <summary>A wider scope also holds work that has never crashed, so it takes more.</summary>
    public bool IsProven => Points >= CrashRecord.Proof * Scope switch
    {
        Scope.Request => 1,
        Scope.Entity => 2,
        _ => 4,
    };

    public bool Covers(in Work work) => Work.SharedScope(work) >= Scope;

    /// <summary>Says what is set aside.</summary>
    public string Describe()
    {
        string reach = Scope switch
        {
            Scope.Request => "",
            Scope.Entity => " whatever its content",
            _ => " for all entities of that type",
        };
        return $"{Work} is set aside{reach}, because it has ended a node's process or used up its memory";
    }
}
