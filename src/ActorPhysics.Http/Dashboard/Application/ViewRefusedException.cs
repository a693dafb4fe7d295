namespace ActorPhysics.Http.Dashboard.Application;

/// <summary>Ends a request for data. The page shows the reason in place of the data.</summary>
/// <param name="status">Of HTTP.</param>
internal sealed class ViewRefusedException(int status, string reason) : Exception(reason)
{
    public int Status => status;
}
